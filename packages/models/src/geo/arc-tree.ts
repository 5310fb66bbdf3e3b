import type { Meter } from '../contract/meter.ts';
import { mayEnter, type Arc, type Ball } from './arc.ts';
import { between, chord } from './vector.ts';

type Node = Arc | (Ball & { readonly left: Node; readonly right: Node });

/**
 * A bounding volume hierarchy over arcs. Consecutive arcs of a line are close together, so halving the
 * list gives a good tree without sorting.
 */
export class ArcTree {
  readonly arcs: readonly Arc[];
  readonly #root: Node;

  /** There must be at least one arc. */
  constructor(arcs: readonly Arc[]) {
    this.arcs = arcs;
    this.#root = nodeOf(arcs, 0, arcs.length);
  }

  /** Returns all arcs that intersect `arc`, and possibly some that only come close. */
  near(arc: Arc, meter: Pick<Meter, 'work'>): Arc[] {
    const found: Arc[] = [];
    const open = [this.#root];
    let visited = 0;
    for (let node = open.pop(); node !== undefined; node = open.pop()) {
      visited++;
      if (!mayEnter(arc, node)) continue;
      if ('left' in node) open.push(node.right, node.left);
      else found.push(node);
    }
    meter.work(visited + 4 * found.length);
    return found;
  }
}

function nodeOf(arcs: readonly Arc[], from: number, to: number): Node {
  if (to - from === 1) return arcs[from]!;
  const half = (from + to) >> 1;
  const left = nodeOf(arcs, from, half);
  const right = nodeOf(arcs, half, to);
  const { centre, radius } = around(left, right);
  return { centre, radius, left, right };
}

/** The smallest ball that encloses both. */
function around(a: Ball, b: Ball): Ball {
  const apart = chord(a.centre, b.centre);
  if (apart + b.radius <= a.radius) return a;
  if (apart + a.radius <= b.radius) return b;
  const radius = (apart + a.radius + b.radius) / 2;
  return { centre: between(a.centre, b.centre, (radius - a.radius) / apart), radius };
}
