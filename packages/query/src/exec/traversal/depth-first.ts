import type { Children, Expander } from './expander.ts';
import { canContinue, type Step } from './step.ts';

/** A stack frame: the children of one step, and the traversal's position among them. */
interface Frame {
  readonly steps: readonly Step[];
  /** The number of steps yielded so far. */
  at: number;
  /** Prefetched children of the steps in this frame. */
  readonly children: Map<Step, Children>;
  /** The number of steps to prefetch in the next read. */
  ahead: number;
  /** The page of children that `steps` came from. Undefined in the frame of the start vertices. */
  readonly from: Children | undefined;
}

const aheadMax = 64;
/** Deeper frames always start with one step, because every frame on the stack holds its prefetched children. */
const eagerDepths = 4;

/**
 * Depth-first traversal in preorder. The edges of several sibling vertices are read together, in batches
 * that grow as the traversal continues. A traversal that stops early has therefore read at most twice as
 * much as it needed, apart from `Expander.firstReadSize`.
 */
export async function* depthFirst(
  starts: readonly Step[],
  expander: Expander,
): AsyncGenerator<readonly Step[], void> {
  const stack: Frame[] = [frameOf(await expander.begin(starts), undefined)];
  let ready: Step[] = [];
  try {
    for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
      const step = frame.steps[frame.at];
      if (step === undefined) {
        stack.pop();
        if (frame.from === undefined) continue;
        expander.release(frame.from);
        const { next } = frame.from;
        if (next === undefined) continue;
        yield ready;
        ready = [];
        const more = await next();
        stack.push(frameOf(more.steps, more));
        continue;
      }
      frame.at++;
      ready.push(step);
      if (!canContinue(step)) continue;
      if (!frame.children.has(step)) {
        // Yield the available steps before reading more.
        yield ready;
        ready = [];
      }
      const children = await childrenOf(step, frame, expander);
      stack.push(frameOf(children.steps, children));
    }
    yield ready;
  } finally {
    for (const { children, from } of stack) {
      if (from !== undefined) expander.release(from);
      for (const left of children.values()) expander.release(left);
    }
  }
}

function frameOf(steps: readonly Step[], from: Children | undefined): Frame {
  return { steps, at: 0, children: new Map(), ahead: 1, from };
}

async function childrenOf(step: Step, frame: Frame, expander: Expander): Promise<Children> {
  if (!frame.children.has(step)) {
    if (step.depth < eagerDepths) frame.ahead = Math.max(frame.ahead, expander.firstReadSize);
    const together = [step];
    for (let i = frame.at; i < frame.steps.length && together.length < frame.ahead; i++) {
      const sibling = frame.steps[i]!;
      if (canContinue(sibling)) together.push(sibling);
    }
    frame.ahead = Math.min(frame.ahead * 2, aheadMax);
    const found = await expander.expand(together);
    together.forEach((each, i) => frame.children.set(each, found[i]!));
  }
  const children = frame.children.get(step)!;
  frame.children.delete(step);
  return children;
}
