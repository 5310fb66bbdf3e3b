import type { UnusedIndex } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { shownField } from '@themisdb/planner';
import { sqlIndexNameOf } from '@themisdb/storage';
import type { StatementTotals } from './statement-totals.ts';

/**
 * Returns the persistent indexes that appear in the plan of no recorded statement, and that enforce no constraint.
 * Plans are matched by name, so a doubtful index counts as used.
 */
export function unusedIndexes(
  collections: readonly CollectionInfo[],
  statements: readonly StatementTotals[],
): UnusedIndex[] {
  return collections.flatMap((collection) => {
    const { namespace } = collection;
    const name = shownNameOf(collection);
    const candidates = collection.indexes.filter((index) => isOptional(index, collection));
    if (candidates.length === 0) return [];
    const relevant = statements.filter(
      (each) =>
        each.namespace === namespace && (each.plan.includes(name) || each.statement.includes(name)),
    );
    // A plan that was too long to be kept completely ends with an ellipsis.
    return candidates
      .map((index) => ({
        namespace,
        collection: name,
        index: sqlIndexNameOf(collection, index.name),
        fields: index.fields.map((field) => shownField(field, collection)),
      }))
      .filter(
        ({ index }) => !relevant.some(({ plan }) => plan.includes(index) || plan.endsWith('…')),
      );
  });
}

function isOptional(
  { type, state, unique, fields }: IndexInfo,
  { foreignKeys = [], sql }: CollectionInfo,
): boolean {
  const servesForeignKey = foreignKeys.some(({ column }) => column === fields[0]);
  const isConstraint = sql?.indexes?.some(
    (each) => each.constraint !== undefined && each.fields.join() === fields.join(),
  );
  return (
    type === 'persistent' &&
    state === 'ready' &&
    !unique &&
    !servesForeignKey &&
    isConstraint !== true
  );
}
