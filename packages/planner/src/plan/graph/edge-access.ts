import { assert } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { isEdgeIndex, vertexId, type StoredRecord } from '@themisdb/storage';
import { sameSteps } from '../attribute-access.ts';
import { coveredBy, type Covered } from '../covering.ts';
import type { EdgePlan, KnownAttribute } from './graph-node.ts';

/** One direction of following edges: from the `near` endpoint to the `far` endpoint. */
export interface EdgeSide {
  readonly collection: CollectionInfo;
  readonly near: '_from' | '_to';
  readonly far: '_from' | '_to';
  readonly link: EdgePlan['link'];
  /**
   * Whether to skip edges from a vertex to itself. With the direction ANY, both directions would
   * otherwise return such an edge.
   */
  readonly skipLoops: boolean;
  readonly index: IndexInfo;
  /** Known values for the index fields after the near endpoint, in field order. */
  readonly known: readonly KnownAttribute[];
  /** The location of the far endpoint in an index entry. Undefined if it must be read from the edge. */
  readonly farInEntry: Covered | undefined;
  readonly weight: EdgePlan['weight'];
  /** The location of the weight in an index entry. */
  readonly weightInEntry: Covered | undefined;
}

export function edgeSides(edge: EdgePlan): EdgeSide[] {
  const { direction } = edge;
  const out = sideOf(edge, '_from', '_to');
  const back = sideOf(edge, '_to', '_from');
  if (direction === 'OUTBOUND') return [out];
  return direction === 'INBOUND' ? [back] : [out, { ...back, skipLoops: true }];
}

type End = EdgeSide['near'];

/**
 * Chooses the index for finding the edges of a vertex. The index must start with the attribute `near`,
 * which is `_from` or `_to`. The best index is the one with the most following fields whose values the
 * query fixes. If there is a tie, an index that also contains the other endpoint and the weight wins.
 */
function sideOf({ collection, link, known, weight }: EdgePlan, near: End, far: End): EdgeSide {
  const choices = collection.indexes
    .filter((index) => isEdgeIndex(index, link?.[near].column ?? near))
    .map((index) => ({
      index,
      known: knownFields(index, known),
      farInEntry: coveredBy(index, [link?.[far].column ?? far]),
      weightInEntry: weight === undefined ? undefined : coveredBy(index, [weight]),
    }));
  const worth = (choice: (typeof choices)[number]): number =>
    4 * choice.known.length +
    (choice.farInEntry === undefined ? 0 : 2) +
    (choice.weightInEntry === undefined ? 0 : 1);
  const [best] = choices.sort((a, b) => worth(b) - worth(a));
  assert(best !== undefined, 'an edge collection has an index on each end');
  return { collection, near, far, link, weight, skipLoops: false, ...best };
}

/** Returns the index fields after the first, up to the first field whose value is not known. */
function knownFields(index: IndexInfo, known: readonly KnownAttribute[]): KnownAttribute[] {
  const fields: KnownAttribute[] = [];
  for (const { steps } of index.paths.slice(1)) {
    const found = known.find((each) => sameSteps(each.steps, steps));
    if (found === undefined) break;
    fields.push(found);
  }
  return fields;
}

/** Whether the edges of a vertex can be found by a column. */
export function hasEdgeIndex({ indexes }: CollectionInfo, column: string): boolean {
  return indexes.some((index) => isEdgeIndex(index, column));
}

/** The `_id` of the vertex at one end of an edge. It is null if a foreign key is. */
export function endOf(record: StoredRecord, end: End, link: EdgePlan['link']): string | null {
  return vertexId(link?.[end], record.read({ steps: [link?.[end].column ?? end] }) ?? null);
}
