import { isArray, isNumber, isObject, type Value } from '@themisdb/base';
import type { PathKind } from '@themisdb/aql';
import type { ObjectLiteral } from '@themisdb/expression';
import type { BindContext } from '../bind-context.ts';
import { readOptions } from '../bind-options.ts';
import type { TraversalNode, WeightPlan } from '../../plan/graph/graph-node.ts';

export interface GraphOptions {
  readonly edgeCollections: readonly string[] | undefined;
  readonly vertexCollections: readonly string[] | undefined;
  readonly weight: WeightPlan;
}
export type TraversalOptions = GraphOptions &
  Pick<TraversalNode, 'order' | 'uniqueVertices' | 'uniqueEdges'>;

const isText = (value: Value): boolean => typeof value === 'string';
const isBoolean = (value: Value): boolean => typeof value === 'boolean';
const isNames = (value: Value): boolean => isText(value) || (isArray(value) && value.every(isText));

const unweightedOptions = { useCache: isBoolean };
const weightOptions = { ...unweightedOptions, weightAttribute: isText, defaultWeight: isNumber };
const traversalOptions = {
  ...weightOptions,
  edgeCollections: isNames,
  vertexCollections: isNames,
  order: isText,
  bfs: isBoolean,
  uniqueVertices: isText,
  uniqueEdges: isText,
  parallelism: isNumber,
  maxProjections: isNumber,
  indexHint: isObject,
};

export function bindPathOptions(
  node: ObjectLiteral | undefined,
  kind: PathKind,
  context: BindContext,
): GraphOptions {
  const isWeighted = kind === 'SHORTEST_PATH' || kind === 'K_SHORTEST_PATHS';
  const known = isWeighted ? weightOptions : unweightedOptions;
  return graphOptions(readOptions(node, kind, known, context), node, context);
}

/**
 * Binds the OPTIONS of a traversal. As in ArangoDB, `order` is "dfs", "bfs" or "weighted",
 * `uniqueVertices` is "none", "path" or "global", and `uniqueEdges` is "path" or "none".
 */
export function bindTraversalOptions(
  node: ObjectLiteral | undefined,
  context: BindContext,
): TraversalOptions {
  const options = readOptions(node, 'Traversal', traversalOptions, context);
  const one = <T extends string>(name: string, allowed: readonly T[], otherwise: T): T => {
    const given = options.get(name);
    const found = allowed.find((each) => each === given);
    if (given === undefined || found !== undefined) return found ?? otherwise;
    throw context.error(
      'AQL_INVALID_OPTION',
      node!.span,
      `${name} must be one of ${allowed.map((each) => JSON.stringify(each)).join(', ')}.`,
      { option: name },
    );
  };
  const order = one(
    'order',
    ['dfs', 'bfs', 'weighted'],
    options.get('bfs') === true ? 'bfs' : 'dfs',
  );
  const uniqueVertices = one('uniqueVertices', ['none', 'path', 'global'], 'none');
  if (uniqueVertices === 'global' && order === 'dfs') {
    throw context.error(
      'AQL_INVALID_OPTION',
      node!.span,
      'uniqueVertices "global" needs order "bfs" or "weighted": with depth-first order, the paths found would be arbitrary.',
      { option: 'uniqueVertices' },
    );
  }
  const unused = ['weightAttribute', 'defaultWeight'].find((name) => options.has(name));
  if (order !== 'weighted' && unused !== undefined)
    context.warn('AQL_INVALID_OPTION', `Option ${unused} has no effect without order "weighted".`);
  const uniqueEdges = one('uniqueEdges', ['path', 'none'], 'path');
  return { ...graphOptions(options, node, context), order, uniqueVertices, uniqueEdges };
}

function graphOptions(
  options: ReadonlyMap<string, Value>,
  node: ObjectLiteral | undefined,
  context: BindContext,
): GraphOptions {
  const attribute = options.get('weightAttribute');
  const otherwise = Number(options.get('defaultWeight') ?? 1);
  if (otherwise < 0) {
    throw context.error('AQL_INVALID_OPTION', node!.span, 'defaultWeight must not be negative.', {
      option: 'defaultWeight',
    });
  }
  return {
    edgeCollections: namesOf(options.get('edgeCollections')),
    vertexCollections: namesOf(options.get('vertexCollections')),
    weight: {
      attribute: typeof attribute === 'string' ? attribute : undefined,
      otherwise,
      isDefaultGiven: options.has('defaultWeight'),
    },
  };
}

/**
 * Reads a list of collection names. As in ArangoDB, an empty list means no restriction, and gives
 * undefined.
 */
function namesOf(value: Value | undefined): readonly string[] | undefined {
  if (typeof value === 'string') return [value];
  return isArray(value) && value.length > 0 ? (value as readonly string[]) : undefined;
}
