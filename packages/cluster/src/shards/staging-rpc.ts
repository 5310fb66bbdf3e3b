// The wire format of the calls to a shard's staging areas.
import type { StagingCalls } from '@themisdb/storage';
import { decodeOwned, encodeOwned } from '@themisdb/storage';
import * as c from './codecs.ts';

type Call = keyof StagingCalls;

export interface StagingRequest {
  readonly call: Call;
  readonly argument: StagingCalls[Call][0];
}

const id = c.u64;
const part = { id, space: c.count, owner: c.count };
const ranges = c.via(c.bytes, encodeOwned, decodeOwned);

const calls: {
  readonly [Name in Call]: readonly [
    c.Codec<StagingCalls[Name][0]>,
    c.Codec<StagingCalls[Name][1]>,
  ];
} = {
  openArea: [c.nothing, c.struct({ id, owned: ranges })],
  touchArea: [c.struct({ id }), c.nothing],
  closeArea: [c.struct({ id }), c.nothing],
  addRun: [c.struct({ ...part, file: c.bytes }), c.flag],
  settleWrites: [c.struct({ id, collectionId: c.count }), c.count],
  getNewest: [c.struct({ id, keys: c.list(c.bytes) }), c.list(c.optional(c.bytes))],
  scanNewest: [
    c.struct({ id, gte: c.bytes, lt: c.bytes, reverse: c.flag }),
    c.list(c.struct({ key: c.bytes, value: c.bytes })),
  ],
  watchIndex: [c.struct(part), c.nothing],
  linkIndex: [c.struct({ id }), c.nothing],
  watchedKeys: [c.struct({ id, skip: c.count }), c.list(c.bytes)],
  indexPiece: [
    c.struct({ id, collectionId: c.count, definition: c.bytes, index: c.count, ranges }),
    c.struct({ rows: c.count, isLinked: c.flag, next: c.optional(c.u64) }),
  ],
};

export const stagingRequest: c.Codec<StagingRequest> = {
  write(out, { call, argument }) {
    c.text.write(out, call);
    (calls[call][0] as c.Codec<unknown>).write(out, argument);
  },
  read(from) {
    const call = c.text.read(from) as Call;
    return { call, argument: calls[call][0].read(from) };
  },
};

export function encodeResult<Name extends Call>(
  call: Name,
  result: StagingCalls[Name][1],
): Uint8Array {
  return c.encode(calls[call][1], result);
}

export function decodeResult<Name extends Call>(
  call: Name,
  bytes: Uint8Array,
): StagingCalls[Name][1] {
  return c.decode(calls[call][1], bytes);
}
