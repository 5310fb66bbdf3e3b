import { isArray, makeObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo, IndexInfo } from '@themisdb/storage';
import type { EvaluationContext } from '../expression/contract.ts';
import type { Pipeline } from '../plan/node.ts';

/**
 * A part of a query that one shard runs for another node, as a value that can be sent. Plans are plain data but for
 * collections and indexes, which stand as their ids.
 */
export interface Fragment {
  /** See `pipelineValue`. */
  readonly body: Value;
  /** Values of variables and parameters that the body reads and does not make. */
  readonly inputs: ValueObject;
  /** What each row gives, in this order: variables, then attributes of variables. */
  readonly variables: readonly string[];
  readonly projections: readonly { readonly variable: string; readonly steps: readonly string[] }[];
  readonly namespace: string;
  readonly user: string | null;
  /** The text of the whole query, for the list of what is running. */
  readonly text: string;
  readonly nowMs: number;
  readonly runtimeMs: number;
  readonly memoryBytes: number;
}

/** What a shard tells at the end. */
export interface FragmentSummary {
  readonly scannedFull: number;
  readonly scannedIndex: number;
  readonly filtered: number;
  readonly rows: number;
  readonly runtimeMs: number;
  readonly warnings: readonly {
    readonly code: Parameters<EvaluationContext['warn']>[0];
    readonly message: string;
  }[];
}

/** A pipeline as a value: what is undefined is left out. */
export function pipelineValue(pipeline: Pipeline): Value {
  return plain(pipeline) as Value;
}

export function pipelineOf(value: Value, catalog: Catalog): Pipeline {
  return resolved(value, catalog) as Pipeline;
}

type Info = CollectionInfo | IndexInfo;

/** Names an object that stands for a collection or an index. No node has an attribute of this name. */
const infoKey = '$info';

function plain(part: unknown): unknown {
  if (isArray(part as Value)) return (part as readonly unknown[]).map(plain);
  if (typeof part !== 'object' || part === null) return part;
  const id = infoId(part as Info);
  if (id !== undefined) return objectFrom({ [infoKey]: id });
  const out = makeObject();
  for (const [name, value] of Object.entries(part))
    if (value !== undefined) out[name] = plain(value) as Value;
  return objectFrom(out);
}

/** `[collection]` or `[collection, index]`. */
function infoId(part: Info): number[] | undefined {
  if ('collectionId' in part) return [part.collectionId, part.id];
  return 'indexes' in part && 'model' in part ? [part.id] : undefined;
}

function resolved(value: Value, catalog: Catalog): unknown {
  if (isArray(value)) return value.map((each) => resolved(each, catalog));
  if (typeof value !== 'object' || value === null) return value;
  const id = (value as ValueObject)[infoKey];
  if (id !== undefined) return mustFind(catalog, id as number[]);
  const out: Record<string, unknown> = {};
  for (const [name, each] of Object.entries(value)) out[name] = resolved(each, catalog);
  return out;
}

function mustFind(catalog: Catalog, [collectionId, indexId]: readonly number[]): Info {
  const collection = catalog.byId(collectionId!);
  const found =
    indexId === undefined ? collection : collection?.indexes.find(({ id }) => id === indexId);
  if (found !== undefined) return found;
  throw themisError('WRITE_CONFLICT', {
    message: 'a collection or index is not known on all shards yet; run the query again',
  });
}
