import { sameEdge } from './neighbours.ts';
import type { Step, PathSegment } from './step.ts';

const stretchSteps = 64;

/** Whether the step's vertex occurs earlier on its path. */
export function repeatsVertex(step: Step): boolean {
  return repeats(step, vertexOf, (at) => at.vertex === step.vertex);
}

/** Whether the step's edge occurs earlier on its path. */
export function repeatsEdge(step: Step): boolean {
  // Compare the endpoints first, which avoids decoding most uuids.
  const { vertex, edge } = step;
  return repeats(
    step,
    edgeOf,
    (at) =>
      (at.vertex === vertex || at.parent?.vertex === vertex) &&
      at.edge !== undefined &&
      sameEdge(at.edge, edge!),
  );
}

/**
 * Whether an earlier step on the path satisfies `isSame`. On a long path, the results of `nameOf` are
 * cached in sets (see `PathSegment`), so all calls for one traversal must pass the same `nameOf`.
 */
function repeats(
  step: Step,
  nameOf: (step: Step) => string,
  isSame: (step: Step) => boolean,
): boolean {
  let at = step.parent;
  while (at !== undefined) {
    if (at.depth > 0 && at.depth % stretchSteps === 0) {
      at.stretch ??= stretchTo(at, nameOf);
      if (!at.stretch.names.has(nameOf(step))) {
        at = at.stretch.before;
        continue;
      }
    }
    if (isSame(at)) return true;
    at = at.parent;
  }
  return false;
}

function stretchTo(last: Step, nameOf: (step: Step) => string): PathSegment {
  const names = new Set<string>();
  let at = last;
  for (let i = 0; i < stretchSteps; i++) {
    names.add(nameOf(at));
    at = at.parent!;
  }
  return { names, before: at };
}

function vertexOf(step: Step): string {
  return step.vertex;
}

/**
 * Returns a string that represents the step's edge in a set. It is not unique across collections, so a
 * match must be confirmed by comparing the edges.
 */
function edgeOf(step: Step): string {
  return step.edge!.uuid;
}
