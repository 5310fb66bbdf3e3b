import { isNumber } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { WeightPlan } from '../../plan/graph/graph-node.ts';
import type { Edge } from './neighbours.ts';

/**
 * The weight of an edge whose record was read, unless the index told it. AQL_INVALID_ARGUMENT when it is negative: then no order
 * of paths could be given before all of them were known.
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
