import { sameEdge } from './neighbours.ts';
import type { Step, Stretch } from './step.ts';

const stretchSteps = 64;

/** Whether the way to a step came through its vertex before. */
export function repeatsVertex(step: Step): boolean {
  return repeats(step, vertexOf, (at) => at.vertex === step.vertex);
}

/** Whether the way to a step took its edge before. */
export function repeatsEdge(step: Step): boolean {
  // Comparing the ends first saves decoding most uuids.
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

/** All questions about the steps of one walk use the same `nameOf`. */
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

function stretchTo(last: Step, nameOf: (step: Step) => string): Stretch {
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

/** Edges of two collections may share it. */
function edgeOf(step: Step): string {
  return step.edge!.uuid;
}
