import type { Value } from '@themisdb/base';
import type { StoredRecord } from '@themisdb/storage';
import type { Row } from '../operator.ts';
import type { Edge } from './neighbours.ts';

/** The state shared by all steps of one traversal. There is one traversal per outer row. */
export interface Origin {
  readonly outer: Row;
  /** A copy of the outer row, in which conditions find the edge or vertex under test. */
  readonly scratch: Row;
  readonly min: number;
  readonly max: number;
  /** The target of a path search, which is not expanded. */
  readonly target?: string | undefined;
}

/** A vertex reached by a traversal, with its path. Steps form a tree through `parent`. */
export interface Step {
  readonly origin: Origin;
  readonly parent: Step | undefined;
  /** The edge that led to this vertex. Undefined at the start. */
  readonly edge: Edge | undefined;
  /** `_id` of the vertex. */
  readonly vertex: string;
  /** The number of edges from the start. */
  readonly depth: number;
  /** The total weight of those edges. */
  readonly weight: number;
  /** Null when the vertex does not exist, undefined until it was read: see `EntityReader`. */
  record: StoredRecord | null | undefined;
  /** The value of the PRUNE condition. The step is not expanded if it is truthy. */
  prune: Value;
  isPruned: boolean;
  /** Set at intervals on long paths, to speed up uniqueness checks (see `repeatsEdge`). */
  stretch: PathSegment | undefined;
}

/** Summarizes `stretchSteps` steps of a path, so that a uniqueness check can skip a segment that lacks a name. */
export interface PathSegment {
  readonly names: ReadonlySet<string>;
  /** The last step before the segment. */
  readonly before: Step;
}

/** Bytes a step takes, roughly, without its documents. */
export const stepBytes = 240;

export function startStep(origin: Origin, record: StoredRecord): Step {
  const vertex = record.read({ steps: ['_id'] }) as string;
  const parts = { parent: undefined, edge: undefined, depth: 0, weight: 0 };
  return { origin, ...parts, vertex, record, prune: null, isPruned: false, stretch: undefined };
}

export function nextStep(parent: Step, edge: Edge, weight: number): Step {
  return {
    origin: parent.origin,
    parent,
    edge,
    vertex: edge.target,
    depth: parent.depth + 1,
    weight: parent.weight + weight,
    record: undefined,
    prune: null,
    isPruned: false,
    stretch: undefined,
  };
}

export function canContinue(step: Step): boolean {
  const { max, target } = step.origin;
  return !step.isPruned && step.depth < max && step.vertex !== target;
}

/** The steps from the start to this one. */
export function pathTo(step: Step): Step[] {
  const way: Step[] = [];
  for (let at: Step | undefined = step; at !== undefined; at = at.parent) way.push(at);
  return way.reverse();
}
