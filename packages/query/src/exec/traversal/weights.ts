import { shownNameOf } from '@themisdb/catalog';
import { isNumber } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { WeightPlan } from '@themisdb/planner';
import { edgeWeight } from '@themisdb/storage';
import type { Execution } from '../operator.ts';
import type { Edge } from './neighbours.ts';
import { warnOnce } from './warn-once.ts';
import { sqlError } from '@themisdb/sql';

/**
 * Returns an edge's weight from its list, its index entry or its record. A non-numeric weight raises a warning, or in SQL an error, unless
 * the query specifies a default weight.
 *
 * @throws AQL_INVALID_ARGUMENT for a negative weight, because paths could then not be produced in order.
 */
export function weightOf(edge: Edge, from: string, plan: WeightPlan, run: Execution): number {
  const { attribute, otherwise, isDefaultGiven } = plan;
  if (attribute === undefined) return otherwise;
  const stored = edge.weight ?? edge.record?.read({ steps: [attribute] }) ?? null;
  const value = edgeWeight(edge.collection, attribute, stored);
  if (!isNumber(value)) {
    if (isDefaultGiven) return otherwise;
    const found =
      value === null ? `has no ${attribute}` : `has a ${attribute} that is not a number`;
    if (run.context.session !== undefined)
      throw sqlError(
        value === null ? '22004' : '22023',
        `an edge of ${shownNameOf(edge.collection)} between ${from} and ${edge.target} ${found}`,
      );
    warnOnce(
      run,
      `weight ${attribute}`,
      `An edge of ${shownNameOf(edge.collection)} between ${from} and ${edge.target} ${found}, so it weighs ${otherwise}: correct such edges, or give a default weight.`,
    );
    return otherwise;
  }
  if (value >= 0) return Number(value);
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `An edge of ${shownNameOf(edge.collection)} between ${from} and ${edge.target} has the ${attribute} ${value}: weights must not be negative.`,
    details: { collection: edge.collection.name, attribute, uuid: edge.uuid },
  });
}
