import { edgeSides } from '../plan/graph/edge-access.ts';
import type { Access, Pipeline, Plan, PlanNode } from '../plan/node.ts';
import { routeOf } from '../plan/route.ts';
import { strategyOf } from '../plan/strategy.ts';
import { nestedOf } from '../plan/variables.ts';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import { sqlIndexNameOf } from '@themisdb/storage';

const lengthMax = 2000;
const knownLines = new WeakMap<Plan, readonly string[]>();

/**
 * Describes a plan with one line per operator. Unlike EXPLAIN, it prints no expression, only operators and names from
 * the catalog. It therefore cannot reveal a literal or the value of a bind parameter.
 */
export function outlineOf(plan: Plan, shards: number): string {
  if (!knownLines.has(plan)) knownLines.set(plan, linesOf(plan.root, ''));
  const lines = [...knownLines.get(plan)!];
  const strategy = shards === 1 ? undefined : strategyOf(plan);
  if (strategy !== undefined) lines.push(`strategy: ${strategy}`);
  let length = 0;
  const kept = lines.filter((line) => (length += line.length + 1) <= lengthMax);
  return (kept.length < lines.length ? [...kept, '…'] : kept).join('\n');
}

function linesOf(pipeline: Pipeline, indent: string): string[] {
  return pipeline.flatMap((node) => [
    indent + lineOf(node),
    ...nestedOf(node).flatMap((inner) => linesOf(inner, `${indent}  `)),
  ]);
}

function lineOf(node: PlanNode): string {
  switch (node.type) {
    case 'scan': {
      const routed = routeOf(node) === undefined ? '' : ', routed';
      const filtered = node.filters.length === 0 ? '' : ', filtered';
      return `scan ${shownNameOf(node.collection)}: ${accessOf(node.access, node.collection)}${routed}${filtered}`;
    }
    case 'gather':
      return `on each of ${node.shards} shards`;
    case 'traversal':
    case 'path-search': {
      const sides = node.graph.edges.flatMap(edgeSides);
      const indexes = sides.map(
        ({ collection, index }) =>
          `${shownNameOf(collection)} (${sqlIndexNameOf(collection, index.name)})`,
      );
      return `${node.type} over ${indexes.join(', ')}`;
    }
    case 'modify':
      return `${node.operation} ${shownNameOf(node.collection)}`;
    case 'upsert':
    case 'count':
      return `${node.type} ${shownNameOf(node.collection)}`;
    default:
      return node.type;
  }
}

function accessOf(access: Access, collection: CollectionInfo): string {
  switch (access.type) {
    case 'full':
      return 'full scan';
    case 'primary':
      return `by ${access.attribute}`;
    case 'index': {
      const names = new Set(
        access.ranges.map(({ index }) => sqlIndexNameOf(collection, index.name)),
      );
      return `index ${[...names].join(' or ')}${access.covering ? ' covering' : ''}`;
    }
    case 'gin':
    case 'search':
      return `index ${sqlIndexNameOf(collection, access.index.name)}`;
    case 'union':
      return access.parts.map((part) => accessOf(part, collection)).join(' or ');
    case 'points':
      return `points of series from ${accessOf(access.series, collection)}`;
    case 'hash':
      return `hash join over ${accessOf(access.build, collection)}`;
  }
}
