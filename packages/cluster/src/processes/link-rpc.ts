// The calls of a session process to its owner, other than those of shards.
import type { ChannelLimits } from '@themisdb/channel';
import type { KvEntry, KvRange, MirrorStart, Page, PageRequest } from '@themisdb/kv';
import * as c from '../shards/codecs.ts';

/** What a session process needs to open its mirrors. */
export interface Joined extends MirrorStart {
  readonly shardCount: number;
  /** The number of shards with which the database was created. */
  readonly firstShardCount: number;
}

interface LinkCalls {
  join: [void, Joined];
  get: [
    { readonly base: number; readonly keys: readonly Uint8Array[] },
    (Uint8Array | undefined)[],
  ];
  scan: [{ readonly base: number; readonly request: PageRequest }, Page];
  approximateSize: [KvRange, number];
  releaseBase: [number, void];
  reachSegment: [number, void];
  trim: [Readonly<Record<'region' | 'gte' | 'lt', Uint8Array>>, void];
  inspect: [number, void];
  /** A session process sends this every `heartbeatMs`. */
  heartbeat: [void, void];
  /** See `OwnerLink.ask`. */
  ask: [unknown, unknown];
}

export type LinkCall = keyof LinkCalls;
export type ArgumentOf<Name extends LinkCall> = LinkCalls[Name][0];
export type ResultOf<Name extends LinkCall> = LinkCalls[Name][1];

const json = c.via<unknown, string>(c.text, (value) => JSON.stringify(value ?? null), JSON.parse);
const bound = c.optional(c.bytes);
const mutable = <Item>(list: c.Codec<readonly Item[]>): c.Codec<Item[]> => list as c.Codec<Item[]>;

export const linkCalls: {
  readonly [Name in LinkCall]: readonly [c.Codec<ArgumentOf<Name>>, c.Codec<ResultOf<Name>>];
} = {
  join: [
    c.nothing,
    c.struct({
      folder: c.text,
      segment: c.count,
      offset: c.count,
      base: c.count,
      shardCount: c.count,
      firstShardCount: c.count,
    }),
  ],
  get: [c.struct({ base: c.count, keys: c.list(c.bytes) }), mutable(c.list(c.optional(c.bytes)))],
  scan: [
    c.struct({
      base: c.count,
      request: c.struct<PageRequest>({
        gte: bound,
        lt: bound,
        reverse: c.flag,
        keysOnly: c.flag,
        limit: c.count,
      }),
    }),
    c.struct({
      entries: mutable(c.list(c.struct<KvEntry>({ key: c.bytes, value: c.bytes }))),
      isLast: c.flag,
    }),
  ],
  approximateSize: [c.struct<KvRange>({ gte: bound, lt: bound }), c.float],
  releaseBase: [c.count, c.nothing],
  reachSegment: [c.count, c.nothing],
  trim: [c.struct({ region: c.bytes, gte: c.bytes, lt: c.bytes }), c.nothing],
  inspect: [c.count, c.nothing],
  heartbeat: [c.nothing, c.nothing],
  ask: [json, json],
};

export const heartbeatMs = 1000;

const unlimited = 2 ** 31 - 1;

/** A channel between two processes of a node ends only with one of them, however long the other one is busy. */
export const patientLimits: Partial<ChannelLimits> = {
  helloTimeoutMs: unlimited,
  deadAfterMs: unlimited,
};

/** The link carries all the work of a process, whose own limits bound it. */
export const linkLimits: Partial<ChannelLimits> = {
  callsMax: 2 ** 20,
  messageBytesMax: 2 ** 30,
  bufferedBytesMax: 2 ** 30,
  ...patientLimits,
};
