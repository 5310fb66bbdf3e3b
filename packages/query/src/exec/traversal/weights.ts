import { isNumber } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { WeightPlan } from '../../plan/graph/graph-node.ts';
import type { Edge } from './neighbours.ts';

/**
 * Returns an edge's weight from its index entry or its record.
 *
 * @throws AQL_INVALID_ARGUMENT for a negative weight, because paths could then not be produced in order.
 */
export function weightOf(edge: Edge, from: string, { attribute, otherwise }: WeightPlan): number {
  if (attribute === undefined) return otherwise;
  const value = edge.weight ?? edge.record?.read({ steps: [attribute] }) ?? null;
  if (!isNumber(value)) return otherwise;
  if (value >= 0) return Number(value);
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `An edge of ${edge.collection.name} between ${from} and ${edge.target} has the ${attribute} ${value}: weights must not be negative.`,
    details: { collection: edge.collection.name, attribute, uuid: edge.uuid },
  });
}
