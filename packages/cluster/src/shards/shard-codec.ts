import { ByteReader, ByteWriter, emptyBytes, utf8Decode, utf8Encode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  decodeOwned,
  encodeOwned,
  type DecideOptions,
  type Outcome,
  type OwnedRanges,
  type Timestamp,
} from '@themisdb/storage';

/** What one node asks the leader of a shard, as bytes. */
export type ShardRequest =
  | { readonly type: 'latest' | 'expect' }
  /** 0: as it is now. */
  | { readonly type: 'open-now'; readonly readTimestamp: Timestamp }
  | { readonly type: 'open' | 'changed'; readonly readTimestamp: Timestamp }
  | { readonly type: 'get'; readonly state: number; readonly keys: readonly Uint8Array[] }
  | { readonly type: 'release'; readonly state: number }
  | { readonly type: 'commit'; readonly writeSet: Uint8Array }
  | { readonly type: 'abort' | 'outcome'; readonly id: string }
  | {
      readonly type: 'prepare';
      readonly id: string;
      readonly primaryShard: number;
      readonly writeSet: Uint8Array;
    }
  | {
      readonly type: 'decide';
      readonly id: string;
      readonly writeSet: Uint8Array;
      readonly decision: DecideOptions;
    }
  | { readonly type: 'commitPrepared'; readonly id: string; readonly version: Timestamp }
  | { readonly type: 'forget'; readonly ids: readonly string[] };

/** Their numbers on the wire: never change or reuse one. */
const types: readonly ShardRequest['type'][] = [
  'latest',
  'open',
  'get',
  'release',
  'commit',
  'expect',
  'abort',
  'outcome',
  'prepare',
  'decide',
  'commitPrepared',
  'forget',
  'open-now',
  'changed',
];

export function encodeShardRequest(request: ShardRequest): Uint8Array {
  const out = new ByteWriter('writeSet' in request ? request.writeSet.length + 256 : 256);
  out.u8(types.indexOf(request.type));
  if ('readTimestamp' in request) out.u64(request.readTimestamp);
  if ('state' in request) out.varint(request.state);
  if ('keys' in request) writeList(out, request.keys, (key) => out.sized(key));
  if ('id' in request) out.sized(utf8Encode(request.id));
  if ('primaryShard' in request) out.varint(request.primaryShard);
  if ('writeSet' in request) out.sized(request.writeSet);
  if ('decision' in request) {
    writeList(out, request.decision.others, (shard) => out.varint(shard));
    writeList(out, request.decision.after, (timestamp) => out.u64(timestamp));
  }
  if ('version' in request) out.u64(request.version);
  if ('ids' in request) writeList(out, request.ids, (id) => out.sized(utf8Encode(id)));
  return out.subarray();
}

/** PROTOCOL_ERROR for a request that a later program makes. */
export function decodeShardRequest(bytes: Uint8Array): ShardRequest {
  const from = new ByteReader(bytes);
  const number = from.u8();
  const type = types[number];
  const id = (): string => utf8Decode(from.sized());
  switch (type) {
    case 'latest':
    case 'expect':
      return { type };
    case 'open':
    case 'open-now':
    case 'changed':
      return { type, readTimestamp: readU64(from) };
    case 'get':
      return { type, state: from.varint(), keys: readList(from, () => from.sized()) };
    case 'release':
      return { type, state: from.varint() };
    case 'commit':
      return { type, writeSet: from.sized() };
    case 'abort':
    case 'outcome':
      return { type, id: id() };
    case 'prepare':
      return { type, id: id(), primaryShard: from.varint(), writeSet: from.sized() };
    case 'decide': {
      const [name, writeSet] = [id(), from.sized()];
      const others = readList(from, () => from.varint());
      const after = readList(from, () => readU64(from));
      return { type, id: name, writeSet, decision: { others, after } };
    }
    case 'commitPrepared':
      return { type, id: id(), version: readU64(from) };
    case 'forget':
      return { type, ids: readList(from, id) };
    default:
      throw themisError('PROTOCOL_ERROR', {
        message: `a node asked a shard for something this version does not know (${number})`,
      });
  }
}

export function encodeTimestamp(timestamp: Timestamp): Uint8Array {
  const out = new ByteWriter(8);
  out.u64(timestamp);
  return out.subarray();
}

export function decodeTimestamp(bytes: Uint8Array): Timestamp {
  return readU64(new ByteReader(bytes));
}

export interface OpenedBody {
  readonly state: number;
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly catalog: number;
  readonly owned: OwnedRanges | undefined;
}

export function encodeOpened({ state, index, timestamp, catalog, owned }: OpenedBody): Uint8Array {
  const out = new ByteWriter(32);
  out.varint(state);
  out.varint(index);
  out.u64(timestamp);
  out.u32(catalog);
  out.optional(owned && encodeOwned(owned));
  return out.subarray();
}

export function decodeOpened(bytes: Uint8Array): OpenedBody {
  const from = new ByteReader(bytes);
  const opened = {
    state: from.varint(),
    index: from.varint(),
    timestamp: readU64(from),
    catalog: from.u32(),
  };
  const owned = from.optional();
  return { ...opened, owned: owned && decodeOwned(owned) };
}

export function encodeValues(values: readonly (Uint8Array | undefined)[]): Uint8Array {
  const out = new ByteWriter(1024);
  writeList(out, values, (value) => out.optional(value));
  return out.subarray();
}

export function decodeValues(bytes: Uint8Array): (Uint8Array | undefined)[] {
  const from = new ByteReader(bytes);
  return readList(from, () => from.optional());
}

export function encodeOutcome(outcome: Outcome): Uint8Array {
  if (outcome.type === 'committed') return encodeTimestamp(outcome.version);
  return outcome.type === 'open' ? Uint8Array.of(1) : emptyBytes;
}

export function decodeOutcome(bytes: Uint8Array): Outcome {
  if (bytes.length === 8) return { type: 'committed', version: decodeTimestamp(bytes) };
  return { type: bytes.length === 1 ? 'open' : 'aborted' };
}

export function writeList<T>(out: ByteWriter, all: readonly T[], write: (each: T) => void): void {
  out.varint(all.length);
  for (const each of all) write(each);
}

export function readList<T>(from: ByteReader, read: () => T): T[] {
  return Array.from({ length: from.varint() }, read);
}

function readU64(from: ByteReader): bigint {
  return (BigInt(from.u32()) << 32n) | BigInt(from.u32());
}
