import { isArray, type Value, type Steps } from '@themisdb/base';
import { storedIdOf, findNamed, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { type Evaluate, type EvaluationContext, settle } from '@themisdb/expression';
import { findEntity, type EntityLocation } from '../entity-id.ts';
import { fetchRecords } from './fetch-records.ts';
import { mapRows } from '../map-rows.ts';
import type { Batches, Operator, Row, Execution } from '../operator.ts';
import { chargedDocument } from './materialize.ts';

export interface LookupDeps {
  readonly nodeId: number;
  readonly register: number;
  /** Gives the name of the collection in DOCUMENT(collection, ids). */
  readonly collection: Evaluate | undefined;
  readonly ids: Evaluate;
}

/**
 * DOCUMENT(): returns a document or null for one id, and the existing documents for an array of ids. Each batch needs
 * one fetch per collection.
 */
export function makeLookup(deps: LookupDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => lookUpRows(input, deps, run) };
}

/** The lookups of one row, with a slot for each result. */
interface LookupBatch {
  readonly many: boolean;
  readonly places: readonly (EntityLocation | undefined)[];
}

async function* lookUpRows(input: Batches, deps: LookupDeps, run: Execution): Batches {
  for await (const batch of input) {
    const questions = await mapRows(batch, run, (row, context) => ask(row, deps, run, context));
    const records = await fetchRecords(
      questions.flatMap(({ places }) => places),
      run,
    );
    const documents = await mapRows(records, run, (record, context): Value => {
      context.work(documentUnits);
      return record === undefined ? null : chargedDocument(record, context);
    });
    let next = 0;
    for (const [i, row] of batch.entries()) {
      const { many, places } = questions[i]!;
      const found = documents.slice(next, (next += places.length));
      row[deps.register] = many
        ? found.filter((document) => document !== null)
        : (found[0] ?? null);
    }
    if (run.checkpoint()) await run.pause();
    yield batch;
  }
}

// The cost of decoding one document, in units of `EvaluationContext.work`.
const documentUnits = 100;

function ask(row: Row, deps: LookupDeps, run: Execution, context: EvaluationContext): LookupBatch {
  const inside = deps.collection && collectionAt(deps.collection(row, context), run);
  const ids = deps.ids(row, context);
  const many = isArray(ids);
  if (inside === null) return { many, places: [] };
  return {
    many,
    places: settle(placesOf(many ? ids : [ids], inside, run.transaction.catalog, context), context),
  };
}

function* placesOf(
  ids: readonly Value[],
  inside: CollectionInfo | undefined,
  catalog: Catalog,
  context: EvaluationContext,
): Steps<readonly (EntityLocation | undefined)[]> {
  const places: (EntityLocation | undefined)[] = [];
  const { namespace } = context;
  for (const id of ids) {
    if (context.work(placeUnits)) yield;
    const place =
      typeof id === 'string'
        ? findEntity(inside ? id : storedIdOf(id, catalog, namespace), catalog, namespace, inside)
        : undefined;
    if (place !== undefined && 'unknown' in place) {
      context.warn('COLLECTION_NOT_FOUND', `DOCUMENT(): there is no collection ${place.unknown}.`);
      places.push(undefined);
    } else places.push(place);
  }
  return places;
}

// The cost of hashing one key to find its entity, in units of `EvaluationContext.work`.
const placeUnits = 50;

function collectionAt(name: Value, run: Execution): CollectionInfo | null {
  const { context } = run;
  if (typeof name !== 'string') {
    context.warn(
      'AQL_INVALID_ARGUMENT_TYPE',
      'DOCUMENT() requires a collection name as its first argument.',
    );
    return null;
  }
  const found = findNamed(name, (each) => run.transaction.catalog.find(context.namespace, each));
  if (found !== undefined) return found;
  context.warn('COLLECTION_NOT_FOUND', `DOCUMENT(): there is no collection ${name}.`);
  return null;
}
