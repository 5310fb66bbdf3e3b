import { ByteReader, ByteWriter, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import {
  openValue,
  sealValue,
  type EdgeLists,
  type EdgeRequest,
  type RecordHit,
  type SearchRequest,
} from '@themisdb/storage';
import { readList, writeList } from './shard-codec.ts';

/** What one node reads of a state that the leader of a shard holds for it, as bytes; the answer is a stream. */
export type StreamRequest = ScanBody | SearchBody | MeasureBody | FragmentBody | EdgesBody;

export interface ScanBody {
  readonly type: 'scan';
  readonly state: number;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly reverse: boolean;
  /** 0: all. */
  readonly limit: number;
  readonly batchEntries: number;
}

export interface SearchBody {
  readonly type: 'search';
  readonly state: number;
  readonly index: number;
  readonly request: SearchRequest;
}

export interface MeasureBody {
  readonly type: 'measure';
  readonly state: number;
  readonly index: number;
  readonly query: Value;
}

export interface EdgesBody {
  readonly type: 'edges';
  readonly state: number;
  readonly collection: number;
  readonly request: EdgeRequest;
}

/** A fragment of a query, which the leader runs. */
export interface FragmentBody {
  readonly type: 'run';
  readonly state: number;
  readonly fragment: Value;
}

/** Their numbers on the wire: never change or reuse one. */
const types: readonly StreamRequest['type'][] = ['scan', 'search', 'measure', 'run', 'edges'];

export function encodeStreamRequest(request: StreamRequest): Uint8Array {
  const out = new ByteWriter(128);
  out.u8(types.indexOf(request.type));
  out.varint(request.state);
  switch (request.type) {
    case 'scan':
      out.sized(request.gte);
      out.sized(request.lt);
      out.u8(request.reverse ? 1 : 0);
      out.varint(request.limit);
      out.varint(request.batchEntries);
      break;
    case 'search':
      out.varint(request.index);
      out.sized(sealValue(searchValue(request.request)));
      break;
    case 'measure':
      out.varint(request.index);
      out.sized(sealValue(request.query));
      break;
    case 'edges':
      out.varint(request.collection);
      out.sized(sealValue(objectFrom({ ...request.request })));
      break;
    case 'run':
      out.sized(sealValue(request.fragment));
  }
  return out.subarray();
}

/** PROTOCOL_ERROR for a request that a later program makes. */
export function decodeStreamRequest(bytes: Uint8Array): StreamRequest {
  const from = new ByteReader(bytes);
  const number = from.u8();
  const type = types[number];
  const state = from.varint();
  const value = (): Value => openValue(from.sized(), 'what a node searches for');
  switch (type) {
    case 'scan':
      return {
        type,
        state,
        gte: from.sized(),
        lt: from.sized(),
        reverse: from.u8() === 1,
        limit: from.varint(),
        batchEntries: from.varint(),
      };
    case 'search':
      return { type, state, index: from.varint(), request: searchOf(value() as ValueObject) };
    case 'measure':
      return { type, state, index: from.varint(), query: value() };
    case 'run':
      return { type, state, fragment: value() };
    case 'edges':
      return { type, state, collection: from.varint(), request: value() as unknown as EdgeRequest };
    default:
      throw themisError('PROTOCOL_ERROR', {
        message: `a node asked a shard for a stream this version does not know (${number})`,
      });
  }
}

function searchValue({ query, wanted, among, where = [] }: SearchRequest): Value {
  return objectFrom({ query, wanted: wanted ?? null, among: among ? [...among] : null, where });
}

function searchOf({ query, wanted, among, where }: ValueObject): SearchRequest {
  return {
    query: query!,
    where: where as SearchRequest['where'],
    wanted: (wanted as number | null) ?? undefined,
    among: among === null ? undefined : new Set(among as readonly Uuid[]),
  };
}

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length + 8, 32);
  const out = new ByteWriter(bytes);
  writeList(out, entries, ({ key, value }) => {
    out.sized(key);
    out.sized(value);
  });
  return out.subarray();
}

export function decodeEntries(bytes: Uint8Array): Entry[] {
  const from = new ByteReader(bytes);
  return readList(from, () => ({ key: from.sized(), value: from.sized() }));
}

export function encodeHits(hits: readonly RecordHit[]): Uint8Array {
  const out = new ByteWriter(16 * 1024);
  writeList(out, hits, ({ key, value, score }) => {
    out.sized(key);
    out.sized(value);
    out.f64(score);
  });
  return out.subarray();
}

export function decodeHits(bytes: Uint8Array): RecordHit[] {
  const from = new ByteReader(bytes);
  return readList(from, () => ({ key: from.sized(), value: from.sized(), score: from.f64() }));
}

/** An empty list says that the shard is still at work. */
export function encodeNumbers(numbers: readonly number[]): Uint8Array {
  const out = new ByteWriter(256);
  writeList(out, numbers, (each) => out.f64(each));
  return out.subarray();
}

export function decodeNumbers(bytes: Uint8Array): number[] {
  const from = new ByteReader(bytes);
  return readList(from, () => from.f64());
}

export function encodeEdges(lists: EdgeLists): Uint8Array {
  const out = new ByteWriter(16 * 1024);
  out.sized(sealValue(lists.map((list) => list?.targets ?? null)));
  for (const list of lists) list?.targets.forEach((_, i) => out.sized(list.ownerAt(i)));
  return out.subarray();
}

export function decodeEdges(bytes: Uint8Array): EdgeLists {
  const from = new ByteReader(bytes);
  const all = openValue(from.sized(), 'the edges that a shard gave') as (string[] | null)[];
  return all.map((targets) => {
    if (targets === null) return undefined;
    const owners = targets.map(() => from.sized());
    return { targets, ownerAt: (position) => owners[position]! };
  });
}
