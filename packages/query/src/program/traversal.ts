// A small traversal that needs only its vertices, as part of a program. It is one call to the adjacency lists.
import type { TraversalNode } from '@themisdb/planner';
import { looksLikeUrn } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import { storedIdOf } from '@themisdb/catalog';
import { findEntity } from '../exec/entity-id.ts';
import { ifAt } from '../exec/scans/fetch-records.ts';
import { depthsOf } from '../exec/traversal/ends.ts';
import { depthOfReturn, needsOnlyVertices, reachAtOnce } from '../exec/traversal/reachable.ts';
import { StepFields } from '../exec/traversal/step-fields.ts';
import type { Attempt } from './attempt.ts';
import { type Compiler, type Link, unsupported } from './compiler.ts';

export function compileTraversal(node: TraversalNode, compiler: Compiler): Link {
  if (!needsOnlyVertices(node)) unsupported('a traversal of paths');
  const reach = reachAtOnce(node.graph) ?? unsupported('a traversal of several collections');
  const startOf = compiler.pure(node.start);
  const minOf = compiler.pure(node.min);
  const maxOf = compiler.pure(node.max);
  const output = new StepFields(node, node.output, compiler.layout, node.attributes);
  return (next) => (row, attempt) => {
    const { context } = attempt;
    const start = startOf(row, context);
    const depths = depthsOf(minOf(row, context), maxOf(row, context));
    if (typeof start !== 'string' || !start.includes('/') || looksLikeUrn(start) || depths.min > 1)
      return attempt.abandon();
    const reached = reach(attempt, start, depths.max, attempt.rowsLeft) ?? attempt.abandon();
    attempt.spend(0, reached.edgesRead >> 2);
    const first = recordOf(start, attempt);
    if (first === undefined)
      return storedIdOf(start, attempt.catalog, context.namespace) !== start && attempt.abandon();
    attempt.counters.scannedIndex += reached.edgesRead;

    const visit = (vertex: string, depth: number): boolean => {
      const { misses } = attempt;
      const record =
        vertex === start ? first : output.needsVertex ? recordOf(vertex, attempt) : null;
      // The operators warn of a vertex that does not exist.
      if (record === undefined) return attempt.misses === misses && attempt.abandon();
      attempt.spend(0);
      output.fillVertex({ vertex, depth, record }, row);
      return next(row, attempt);
    };
    for (let i = depths.min; i < reached.vertices.length; i++)
      if (visit(reached.vertices[i]!, reached.depths[i]!)) return true;
    const depth = depthOfReturn(reached, depths, node);
    return depth !== undefined && visit(start, depth);
  };
}

function recordOf(id: string, attempt: Attempt): StoredRecord | undefined {
  const place = findEntity(id, attempt.catalog, attempt.context.namespace);
  if (place === undefined || 'unknown' in place) return undefined;
  const record = attempt.record(place.collection, place.uuid);
  if (record === undefined) return undefined;
  attempt.counters.documentLookups++;
  attempt.chargeTransient(record.byteLength);
  return ifAt(place, record);
}
