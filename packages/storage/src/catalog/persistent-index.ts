import { objectFrom, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  type ColumnSpec,
  type IndexInfo,
  type IndexSpec,
  type IndexDefinition,
  parseAttributePath,
} from '@themisdb/catalog';
import { isDerived, valueAt } from '../format/codec/path-reader.ts';
import type { IndexKind } from '../contract/index-kind.ts';

type Tuple = readonly Value[];

const none: readonly Tuple[] = [];

/** Returns undefined for a document that a partial index leaves out. */
type Read = (document: Value) => Value | undefined;

/** Computes the sort key of an expression. See `IndexKind.tuplesOf` and `IndexKind.precompute`. */
export interface IndexedExpression {
  readonly read: Read;
  precompute(document: Value): Iterable<void> | undefined;
}

type Compile = (
  expression: string,
  columns: readonly ColumnSpec[] | undefined,
) => IndexedExpression;

/** A sorted index over the values of its fields, like ArangoDB's persistent index. */
export function persistentIndexWith(compile: Compile): IndexKind {
  const compiled = new WeakMap<IndexInfo, readonly (IndexedExpression | undefined)[]>();
  const expressionsOf = (index: IndexInfo): readonly (IndexedExpression | undefined)[] => {
    if (!compiled.has(index))
      compiled.set(
        index,
        index.paths.map(({ expression }) =>
          expression === undefined ? undefined : compile(expression, index.columns),
        ),
      );
    return compiled.get(index)!;
  };
  return {
    type: 'persistent',
    define: definePersistent,
    precompute: (index) => {
      const expressions = expressionsOf(index).filter((each) => each !== undefined);
      if (expressions.length === 0) return undefined;
      return (document) => {
        const slow = expressions.map((each) => each.precompute(document));
        return slow.some((steps) => steps !== undefined) ? inTurn(slow) : undefined;
      };
    },
    tuplesOf: (index) => {
      const reads = index.paths.map(
        ({ steps }, i): Read =>
          expressionsOf(index)[i]?.read ?? ((document) => valueAt(document, steps)),
      );
      const expanded = index.paths.findIndex(({ expandAfter }) => expandAfter !== undefined);
      if (expanded >= 0) return (document) => expandedTuples(index, reads, expanded, document);
      const { sparse } = index;
      return (document) => {
        const values = Array<ReturnType<Read>>(reads.length);
        for (let i = 0; i < reads.length; i++) values[i] = reads[i]!(document);
        const isLeftOut = values.includes(undefined) || (sparse && values.includes(null));
        return isLeftOut ? none : [values as Tuple];
      };
    },
  };
}

function* inTurn(all: readonly (Iterable<void> | undefined)[]): Iterable<void> {
  for (const steps of all) yield* steps ?? [];
}

/** The persistent index of a store that was opened without a query engine. */
export const persistentIndex: IndexKind = persistentIndexWith((expression) =>
  refuse(`this store cannot evaluate the expression ${expression}`),
);

/**
 * Whether an index is of the `persistent` kind. Its keys are the plain values of its fields, so a condition
 * on those fields translates into a key range.
 */
export function isPersistent({ type }: Pick<IndexInfo, 'type'>): boolean {
  return type === persistentIndex.type;
}

/**
 * Whether an index has entries that are distributed by the indexed value, and so may be on another shard than
 * their entity. This is true of unique and global indexes.
 */
export function hasPlacedEntries({ unique, global }: IndexDefinition): boolean {
  return unique || global === true;
}

/** Whether a unique index allows equal entries that contain a null, as in SQL. Unlike a sparse index, it holds them. */
export function hasDistinctNulls({ params }: Pick<IndexDefinition, 'params'>): boolean {
  return params['nullsDistinct'] === true;
}

/** Whether at most one entry of the index can have these values. */
export function isUniqueFor(index: IndexDefinition, values: readonly Value[]): boolean {
  return index.unique && !(values.includes(null) && hasDistinctNulls(index));
}

function definePersistent(spec: IndexSpec): IndexDefinition {
  const { fields, storedValues = [], unique = false, sparse = false, deduplicate = true } = spec;
  if (!Array.isArray(fields) || fields.length === 0 || fields.length > 32)
    refuse('an index needs 1 to 32 fields');
  if (storedValues.length > 32) refuse('an index can store at most 32 values');
  if (new Set(fields).size !== fields.length) refuse('an index names a field twice');
  const paths = fields.map(parseAttributePath);
  if (paths.filter(({ expandAfter }) => expandAfter !== undefined).length > 1)
    refuse('an index can expand one field only');
  const storedPaths = storedValues.map(parseAttributePath);
  if (storedPaths.some(({ expandAfter }) => expandAfter !== undefined))
    refuse('stored values cannot expand arrays');
  if (storedPaths.some(({ expression }) => expression !== undefined))
    refuse('stored values cannot be expressions');
  if ([...paths, ...storedPaths].some(({ steps }) => isDerived(steps[0])))
    refuse('_id, _rev and _urn cannot be indexed; _key can');
  const params = objectFrom(spec.params ?? {});
  if (Object.keys(params).length > Number(unique && hasDistinctNulls({ params })))
    refuse('a persistent index takes no "params", except "nullsDistinct": true if it is unique');
  if (spec.global === true && unique)
    refuse('a unique index is always distributed by its values; leave out "global"');
  const definition = { fields, storedValues, unique, sparse, deduplicate, params };
  return spec.global === true ? { ...definition, global: true } : definition;
}

/**
 * Returns one tuple per array element. If the attribute is not an array, the document gets no index
 * entries.
 */
function expandedTuples(
  { paths, sparse }: IndexInfo,
  reads: readonly Read[],
  expanded: number,
  document: Value,
): readonly Tuple[] {
  const path = paths[expanded]!;
  const array =
    path.expression !== undefined
      ? reads[expanded]!(document)
      : valueAt(document, path.steps.slice(0, path.expandAfter));
  if (!Array.isArray(array)) return none;
  const outer = reads.map((read, i) => (i === expanded ? null : (read(document) ?? null)));
  const inner = path.steps.slice(path.expandAfter);
  const tuples = (array as readonly Value[]).map((element) =>
    outer.with(expanded, valueAt(element, inner)),
  );
  return sparse ? tuples.filter((values) => !values.includes(null)) : tuples;
}

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}

/** Whether values of the first fields of an index identify at most one entry, so that `TableReader.findUnique` can find it. */
export function isUniqueLookup(index: IndexInfo, values: readonly Value[]): boolean {
  return values.length === index.paths.length && isUniqueFor(index, values);
}
