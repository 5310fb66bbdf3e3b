import {
  ByteWriter,
  objectFrom,
  pooledBytes,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import { themisError, type Uuid } from '@themisdb/protocol';
import {
  decodeOwned,
  decodeVectors,
  decodeWriteSet,
  encodeOwned,
  encodeVectors,
  encodeWriteSet,
  keyBytes,
  keyText,
  type DecideRequest,
  type EdgeList,
  type EdgeLists,
  type EdgeRequest,
  type LinkColumn,
  type FragmentOutput,
  type FragmentRequest,
  type Freshness,
  type KeyLock,
  type LeadershipProof,
  type LockRequest,
  type LockResult,
  type Outcome,
  type ReadRequest,
  type RecordHit,
  type SampleRequest,
  type SchemaVersions,
  type SearchRequest,
  type ShardSample,
  type ShardWriteSet,
  type SnapshotHead,
  type Timestamp,
  type WaitReport,
  type WatchRequest,
  type WatchResult,
  type IdCounter,
  type SequenceRequest,
  type SequenceResponse,
  unread,
} from '@themisdb/storage';
import * as c from './codecs.ts';
import { stagingRequest, type StagingRequest } from './staging-rpc.ts';

// The wire format of the calls to a shard. A request is the position of its method in `methods`, followed
// by the arguments.

/** Refers to a shard snapshot that another node keeps open for this one. */
export interface StateHandle extends SnapshotHead {
  readonly state: number;
}

interface OnState {
  readonly state: number;
  readonly schema: SchemaVersions;
}

/** Some chunks of a result stream. `cursor` fetches the next ones, and is 0 at the end of the stream. */
export interface Page {
  readonly cursor: number;
  readonly chunks: readonly Uint8Array[];
}

type Values = readonly (Uint8Array | undefined)[];
type ScanArguments = KvRange & Omit<ScanOptions, 'snapshot'>;

/** A `FragmentRequest` with references in place of its snapshots. */
export interface RunArguments extends Omit<FragmentRequest, 'states'> {
  /** The snapshots that the called node holds. */
  readonly own: readonly { readonly shard: number; readonly state: number }[];
  /** The snapshots on other nodes. `node` is undefined for those on the calling node. */
  readonly others: readonly {
    readonly shard: number;
    readonly node: number | undefined;
    readonly handle: StateHandle;
  }[];
}

/** The argument and the result of each method. */
export interface ShardMethods {
  read: [
    ReadRequest,
    {
      readonly handle: StateHandle;
      readonly values: Values;
      readonly prefetched: Uint8Array | undefined;
      readonly isValidated: boolean;
      readonly isConfirmed: boolean;
    },
  ];
  validate: [{ readonly reads: ShardWriteSet; readonly proof: LeadershipProof | undefined }, void];
  latest: [LeadershipProof | undefined, Timestamp];
  open: [{ readonly readTimestamp: Timestamp; readonly absent: readonly number[] }, StateHandle];
  changed: [Timestamp, Timestamp];
  commit: [ShardWriteSet, Timestamp];
  expect: [void, string];
  prepare: [
    { readonly id: string; readonly primaryShard: number; readonly writeSet: ShardWriteSet },
    Timestamp,
  ];
  decide: [{ readonly id: string } & DecideRequest, Timestamp];
  commitPrepared: [{ readonly id: string; readonly version: Timestamp }, boolean];
  abort: [string, void];
  outcome: [string, Outcome];
  forget: [readonly string[], void];
  get: [OnState & Pick<ReadRequest, 'keys' | 'bytesMax'>, Values];
  edges: [OnState & { readonly collection: number; readonly request: EdgeRequest }, EdgeLists];
  confirm: [number, void];
  scan: [OnState & { readonly range: ScanArguments }, Page];
  search: [OnState & { readonly index: number; readonly request: SearchRequest }, Page];
  measure: [OnState & { readonly index: number; readonly request: SearchRequest }, Page];
  run: [RunArguments, Page];
  next: [number, Page];
  /** Releases snapshots and cursors, by id. */
  release: [readonly number[], void];
  /** Keeps snapshots and their cursors from expiring. */
  renew: [readonly number[], void];
  stage: [StagingRequest, Uint8Array];
  lock: [LockRequest, LockResult];
  unlock: [string, void];
  keepWrites: [number, void];
  reportWait: [WaitReport, boolean];
  takeIds: [{ readonly of: IdCounter; readonly count: number }, number];
  sample: [SampleRequest, ShardSample];
  watch: [WatchRequest, WatchResult];
  useSequence: [
    { readonly request: SequenceRequest; readonly proof: LeadershipProof | undefined },
    SequenceResponse,
  ];
}

export type Method = keyof ShardMethods;
export type ArgumentOf<Name extends Method> = ShardMethods[Name][0];
export type ResultOf<Name extends Method> = ShardMethods[Name][1];

const owned = c.via(c.bytes, encodeOwned, decodeOwned);
const writeSet = c.via(c.bytes, encodeWriteSet, decodeWriteSet);
const entries: c.Codec<readonly KvEntry[]> = c.list({
  write(out, { key, value }) {
    out.sized(key);
    out.sized(value);
  },
  read: (from) => ({ key: from.sized(), value: from.sized() }),
});
const valueTags = { absent: 0, present: 1, unread: 2 } as const;
const values: c.Codec<Values> = c.list({
  write(out, value) {
    if (value === undefined) return out.u8(valueTags.absent);
    if (value === unread) return out.u8(valueTags.unread);
    out.u8(valueTags.present);
    out.sized(value);
  },
  read(from) {
    const tag = from.u8();
    if (tag === valueTags.present) return from.sized();
    return tag === valueTags.unread ? unread : undefined;
  },
});
const schema = c.via<SchemaVersions, readonly (readonly number[])[]>(
  c.list(c.list(c.count)),
  (versions) => [...versions],
  (pairs) => new Map(pairs as readonly [number, number][]),
);
const onState = { state: c.count, schema };
const page = c.struct<Page>({ cursor: c.count, chunks: c.list(c.bytes) });
export const stateHandle: c.Codec<StateHandle> = c.struct<StateHandle>({
  state: c.count,
  index: c.count,
  timestamp: c.u64,
  historyStart: c.u64,
  owned,
  isLogPrefix: c.flag,
});
const freshness = c.struct<Freshness>({ maxLagMs: c.float, after: c.u64, prefersLocal: c.flag });
const scanArguments = c.struct<
  Pick<ScanArguments, 'gte' | 'lt' | 'reverse' | 'limit' | 'batchEntries'>
>({
  gte: c.optional(c.bytes),
  lt: c.optional(c.bytes),
  reverse: c.optional(c.flag),
  limit: c.optional(c.float),
  batchEntries: c.optional(c.float),
});
const ownPart: c.Codec<DecideRequest['own']> = {
  write(out, own) {
    c.flag.write(out, typeof own === 'bigint');
    if (typeof own === 'bigint') c.u64.write(out, own);
    else writeSet.write(out, own);
  },
  read: (from) => (c.flag.read(from) ? c.u64.read(from) : writeSet.read(from)),
};
const outcome: c.Codec<Outcome> = {
  write(out, given) {
    c.text.write(out, given.type);
    if (given.type === 'committed') c.u64.write(out, given.version);
  },
  read(from) {
    const type = c.text.read(from) as Outcome['type'];
    return type === 'committed' ? { type, version: c.u64.read(from) } : { type };
  },
};
const searchRequest = c.via<SearchRequest, Value>(
  c.value,
  ({ query, wanted, among, where = [], filters = [], projection = null }) =>
    objectFrom({
      query,
      wanted: wanted ?? null,
      among: among ? [...among] : null,
      where,
      filters: filters.map((filter) => objectFrom({ ...filter })),
      projection,
    }),
  (given) => {
    const { query, wanted, among, where, filters, projection } = given as ValueObject;
    return {
      query: query!,
      where: where as SearchRequest['where'],
      filters: filters as unknown as SearchRequest['filters'],
      projection: (projection ?? undefined) as SearchRequest['projection'],
      wanted: (wanted as number | null) ?? undefined,
      among: among === null ? undefined : new Set(among as readonly Uuid[]),
    };
  },
);
const texts = c.list(c.text);
const linkColumn = c.struct<LinkColumn>({
  column: c.text,
  idPrefix: c.text,
  shardKeyAt: c.optional(c.float),
});
const edgeWeights = c.optional(c.list(c.float));
const edgeRequest = c.struct<Omit<EdgeRequest, 'filter'>>({
  end: c.text as c.Codec<EdgeRequest['end']>,
  vertices: c.value as c.Codec<readonly string[]>,
  link: c.optional(c.struct({ _from: linkColumn, _to: linkColumn })),
  weight: c.optional(c.text),
  isUnordered: c.optional(c.flag),
  needsRecords: c.optional(c.flag),
});
const edgeList: c.Codec<EdgeList> = {
  write(out, edges) {
    texts.write(out, edges.targets);
    edgeWeights.write(out, edges.weights);
    edges.targets.forEach((_, i) => out.sized(edges.ownerAt(i)));
  },
  read(from) {
    const targets = texts.read(from);
    const weights = edgeWeights.read(from);
    const owners = targets.map(() => from.sized());
    return { targets, weights, ownerAt: (position) => owners[position]! };
  },
};

const key = c.via(c.bytes, keyBytes, keyText);
const keyLocks = c.list(c.struct<KeyLock>({ key, modes: c.count }));

const proof = c.optional(
  c.struct<LeadershipProof>({ node: c.count, term: c.count, isCheckedBySender: c.flag }),
);

/** The values of a sequence can be negative, and its position can lie past 64 bits. */
const integer = c.via(c.text, String, BigInt);
const drawnValues = c.struct({ first: integer, count: c.count, epoch: c.count, draw: c.count });
const sequenceRequest = c.struct({
  type: c.text,
  id: c.count,
  schemaVersion: c.count,
  count: c.optional(c.count),
  values: c.optional(drawnValues),
}) as unknown as c.Codec<SequenceRequest>;

/** Append new methods at the end: the position is the number on the wire. */
export const methods: {
  readonly [Name in Method]: readonly [c.Codec<ArgumentOf<Name>>, c.Codec<ResultOf<Name>>];
} = {
  read: [
    c.struct({
      keys: c.list(c.bytes),
      bytesMax: c.optional(c.count),
      ringRanges: owned,
      schema,
      freshness: c.optional(freshness),
      isInteractive: c.optional(c.flag),
      prefetch: c.optional(c.struct({ gte: c.bytes, lt: c.bytes })),
      validatesAt: c.optional(c.u64),
      isPartOfSnapshot: c.optional(c.flag),
      proof,
    }),
    c.struct({
      handle: stateHandle,
      values,
      prefetched: c.optional(c.bytes),
      isValidated: c.flag,
      isConfirmed: c.flag,
    }),
  ],
  validate: [c.struct({ reads: writeSet, proof }), c.nothing],
  latest: [proof, c.u64],
  open: [c.struct({ readTimestamp: c.u64, absent: c.list(c.count) }), stateHandle],
  changed: [c.u64, c.u64],
  commit: [writeSet, c.u64],
  expect: [c.nothing, c.text],
  prepare: [c.struct({ id: c.text, primaryShard: c.count, writeSet }), c.u64],
  decide: [c.struct({ id: c.text, others: c.list(c.count), own: ownPart }), c.u64],
  commitPrepared: [c.struct({ id: c.text, version: c.u64 }), c.flag],
  abort: [c.text, c.nothing],
  outcome: [c.text, outcome],
  forget: [c.list(c.text), c.nothing],
  get: [c.struct({ ...onState, keys: c.list(c.bytes), bytesMax: c.optional(c.count) }), values],
  edges: [
    c.struct({ ...onState, collection: c.count, request: edgeRequest }),
    c.list(c.optional(edgeList)),
  ],
  confirm: [c.count, c.nothing],
  scan: [c.struct({ ...onState, range: scanArguments }), page],
  search: [c.struct({ ...onState, index: c.count, request: searchRequest }), page],
  measure: [c.struct({ ...onState, index: c.count, request: searchRequest }), page],
  run: [
    c.struct<RunArguments>({
      fragment: c.value,
      collections: c.list(c.count),
      schema,
      scanned: c.list(c.struct({ shard: c.count, position: c.count })),
      own: c.list(c.struct({ shard: c.count, state: c.count })),
      others: c.list(c.struct({ shard: c.count, node: c.optional(c.count), handle: stateHandle })),
    }),
    page,
  ],
  next: [c.count, page],
  release: [c.list(c.count), c.nothing],
  renew: [c.list(c.count), c.nothing],
  stage: [stagingRequest, c.bytes],
  lock: [
    c.struct<Omit<LockRequest, 'node'>>({
      holder: c.text,
      session: c.text,
      grant: c.optional(c.count),
      sequence: c.count,
      locks: keyLocks,
      releases: keyLocks,
      policy: c.text as c.Codec<LockRequest['policy']>,
      ranges: c.list(c.struct({ gte: key, lt: key })),
      since: c.count,
      schema,
      isConfirmed: c.flag,
      proof,
      read: c.optional(c.bytes),
      acceptsProposed: c.flag,
    }),
    c.struct<LockResult>({
      status: c.text as c.Codec<LockResult['status']>,
      grant: c.count,
      blockers: texts,
      waitedMs: c.count,
      skipped: c.list(key),
      value: c.optional(c.bytes),
      isProposed: c.optional(c.flag),
    }),
  ],
  unlock: [c.text, c.nothing],
  reportWait: [c.struct({ session: c.text, rank: c.text, blockers: texts }), c.flag],
  takeIds: [c.struct({ of: c.text as c.Codec<IdCounter>, count: c.count }), c.count],
  sample: [
    c.struct({ collection: c.count, rows: c.count, bytesMax: c.count }),
    c.struct({ count: c.count, entries: c.optional(entries) }),
  ],
  watch: [
    c.struct<WatchRequest>({
      watcher: c.optional(c.text),
      added: c.list(
        c.struct({
          id: c.count,
          since: c.count,
          keys: c.list(key),
          ranges: c.list(c.struct({ gte: key, lt: key })),
          collections: c.list(c.count),
          filtered: c.list(
            c.struct({
              keys: c.list(key),
              ranges: c.list(c.struct({ gte: key, lt: key })),
              filter: c.struct({ paths: c.list(c.list(c.text)), condition: c.value }),
            }),
          ),
        }),
      ),
      removed: c.list(c.count),
      isPoll: c.flag,
    }),
    c.struct({ watcher: c.optional(c.text), invalid: c.list(c.count) }),
  ],
  keepWrites: [c.count, c.nothing],
  useSequence: [
    c.struct({ request: sequenceRequest, proof }),
    c.struct<SequenceResponse>({
      values: c.optional(drawnValues),
      position: c.optional(c.struct({ next: integer, isCalled: c.flag })),
    }),
  ],
};

const methodNames = Object.keys(methods) as Method[];

/**
 * The codecs for the chunks of each result stream. In `measure`, an empty list means that the shard is
 * still working.
 */
export const chunks: {
  readonly scan: c.Codec<readonly KvEntry[]>;
  readonly search: c.Codec<readonly RecordHit[]>;
  readonly measure: c.Codec<readonly number[]>;
  readonly run: c.Codec<FragmentOutput>;
} = {
  scan: entries,
  search: c.list<RecordHit>({
    write(out, hit) {
      c.flag.write(out, 'values' in hit);
      c.float.write(out, hit.score);
      c.flag.write(out, hit.isSettled === true);
      if ('values' in hit) c.value.write(out, [hit.uuid, hit.values]);
      else {
        c.bytes.write(out, hit.key);
        c.bytes.write(out, hit.value);
      }
    },
    read(from) {
      const isProjected = c.flag.read(from);
      const score = c.float.read(from);
      const isSettled = c.flag.read(from);
      if (!isProjected)
        return { score, isSettled, key: c.bytes.read(from), value: c.bytes.read(from) };
      const [uuid, values] = c.value.read(from) as readonly [Uuid, readonly Value[]];
      return { uuid, score, isSettled, values };
    },
  }),
  measure: c.list(c.float),
  run: {
    write(out, output) {
      c.flag.write(out, 'vectors' in output);
      if ('vectors' in output) out.sized(encodeVectors(output.vectors));
      else c.value.write(out, output.message);
    },
    read: (from) =>
      c.flag.read(from)
        ? { vectors: decodeVectors(from.sized()) }
        : { message: c.value.read(from) },
  },
};

export function encodeRequest<Name extends Method>(
  method: Name,
  argument: ArgumentOf<Name>,
): Uint8Array {
  const out = new ByteWriter(pooledBytes(512));
  out.u8(methodNames.indexOf(method));
  methods[method][0].write(out, argument);
  return out.subarray();
}

/** @throws PROTOCOL_ERROR for a method that only a later version knows. */
export function methodOf(request: Uint8Array): Method {
  const method = methodNames[request[0] ?? -1];
  if (method !== undefined) return method;
  throw themisError('PROTOCOL_ERROR', {
    message: `another node called shard method ${request[0]}, which this version does not know`,
  });
}

/** Takes the place of the method in a request that carries a trace context. */
const tracedMarker = 255;

/** Wraps a request as `[255][length u8][traceparent][request]`. */
export function withTraceparent(request: Uint8Array, traceparent: string): Uint8Array {
  const text = utf8Encode(traceparent);
  const out = new Uint8Array(2 + text.length + request.length);
  out.set([tracedMarker, text.length, ...text]);
  out.set(request, 2 + text.length);
  return out;
}

/** Unwraps a request that carries a trace context. Returns undefined for any other request. */
export function splitTraceparent(
  body: Uint8Array,
): { readonly traceparent: string; readonly request: Uint8Array } | undefined {
  if (body[0] !== tracedMarker) return undefined;
  const end = 2 + (body[1] ?? 0);
  return {
    traceparent: String.fromCharCode(...body.subarray(2, end)),
    request: body.subarray(end),
  };
}

/** The calls that share one RPC. */
export const batchRequest: c.Codec<
  readonly { readonly shard: number; readonly body: Uint8Array }[]
> = c.list(c.struct({ shard: c.count, body: c.bytes }));

/** The result of the call at `position` of a batch. After an error, `body` holds its JSON form. */
export interface BatchResult {
  readonly position: number;
  readonly isError: boolean;
  readonly body: Uint8Array;
}

export const batchResults: c.Codec<readonly BatchResult[]> = c.list(
  c.struct({ position: c.count, isError: c.flag, body: c.bytes }),
);
