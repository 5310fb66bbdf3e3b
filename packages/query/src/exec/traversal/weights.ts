import { isNumber } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { WeightPlan } from '@themisdb/planner';
import { edgeWeight } from '@themisdb/storage';
import type { Execution } from '../operator.ts';
import type { Edge } from './neighbours.ts';
import { warnOnce } from './warn-once.ts';

/**
 * Returns an edge's weight from its list, its index entry or its record. A non-numeric weight raises a warning, unless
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
    warnOnce(
      run,
      `weight ${attribute}`,
      `An edge of ${edge.collection.name} between ${from} and ${edge.target} ${found}, so it weighs ${otherwise}: correct such edges, or give a default weight.`,
    );
    return otherwise;
  }
  if (value >= 0) return Number(value);
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `An edge of ${edge.collection.name} between ${from} and ${edge.target} has the ${attribute} ${value}: weights must not be negative.`,
    details: { collection: edge.collection.name, attribute, uuid: edge.uuid },
  });
}
