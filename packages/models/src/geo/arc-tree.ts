import { mapInSteps, type Meter, type Steps } from '@themisdb/base';
import { arcOf, mayEnter, nearestOn, passes, tolerance, type Arc, type Ball } from './arc.ts';
import { angle, between, chord, type Vector } from './vector.ts';

/** A run of consecutive arcs. Only its vertices are kept, because an `Arc` takes four times the memory. */
interface Leaf extends Ball {
  readonly path: readonly Vector[];
  readonly from: number;
  readonly to: number;
}

/**
 * A bounding volume hierarchy over arcs. Consecutive arcs of a line are close together, so halving the
 * list gives a good tree without sorting.
 */
export type ArcTree = Leaf | (Ball & { readonly left: ArcTree; readonly right: ArcTree });

/** An arc of a tree, with the position of its start in its path. */
export interface Edge extends Arc {
  readonly index: number;
}

const arcsPerLeaf = 4;

/** Builds the tree of a single point, which is treated as an arc of length zero. */
export function treeOfPoint(point: Vector): ArcTree {
  return { centre: point, radius: 0, path: [point, point], from: 0, to: 1 };
}

/** The tree of the arcs between consecutive vertices, of which there must be at least two. */
export function* treeOfPath(path: readonly Vector[], meter: Meter): Steps<ArcTree> {
  const leaves: ArcTree[] = [];
  for (let from = 0; from < path.length - 1; from += arcsPerLeaf) {
    const to = Math.min(from + arcsPerLeaf, path.length - 1);
    let ball: Ball = { centre: path[from]!, radius: 0 };
    for (let i = from; i < to; i++) {
      const [start, end] = [path[i]!, path[i + 1]!];
      ball = around(ball, { centre: between(start, end, 0.5), radius: chord(start, end) / 2 });
    }
    leaves.push({ centre: ball.centre, radius: ball.radius, path, from, to });
    if (meter.work(10 * arcsPerLeaf)) yield;
  }
  return yield* joinTrees(leaves, meter);
}

/** One tree with the arcs of all given trees, of which there must be at least one. */
export function* joinTrees(trees: readonly ArcTree[], meter: Meter): Steps<ArcTree> {
  let level = trees;
  while (level.length > 1) {
    const below = level;
    const join = (left: ArcTree, i: number): ArcTree => {
      const right = below[2 * i + 1];
      if (right === undefined) return left;
      const { centre, radius } = around(left, right);
      return { centre, radius, left, right };
    };
    const lefts = below.filter((_, i) => i % 2 === 0);
    level = yield* mapInSteps(lefts, join, 10, meter);
  }
  return level[0]!;
}

/** Returns the smallest ball that encloses two balls. */
function around(a: Ball, b: Ball): Ball {
  const apart = chord(a.centre, b.centre);
  if (apart + b.radius <= a.radius) return a;
  if (apart + a.radius <= b.radius) return b;
  const radius = (apart + a.radius + b.radius) / 2;
  return { centre: between(a.centre, b.centre, (radius - a.radius) / apart), radius };
}

function edgesOf({ path, from, to }: Leaf): Edge[] {
  const edges: Edge[] = [];
  for (let index = from; index < to; index++) {
    const { start, end, normal, centre, radius } = arcOf(path[index]!, path[index + 1]);
    edges.push({ start, end, normal, centre, radius, index });
  }
  return edges;
}

/** Returns all edges that intersect `arc`, and possibly some that only come close. */
export function edgesNear(tree: ArcTree, arc: Arc, meter: Pick<Meter, 'work'>): Edge[] {
  const found: Edge[] = [];
  const open = [tree];
  let units = 0;
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    units++;
    if (!mayEnter(arc, node)) continue;
    if ('left' in node) open.push(node.right, node.left);
    else {
      units += 4 * arcsPerLeaf;
      for (const edge of edgesOf(node)) if (mayEnter(arc, edge)) found.push(edge);
    }
  }
  meter.work(units);
  return found;
}

/** Counts the edges that a test ray crosses; see `passes`. */
export function crossingsOf(tree: ArcTree, way: Arc, meter: Pick<Meter, 'work'>): number {
  meter.work(1);
  if (!mayEnter(way, tree)) return 0;
  if ('left' in tree)
    return crossingsOf(tree.left, way, meter) + crossingsOf(tree.right, way, meter);
  const { path, from, to } = tree;
  let count = 0;
  for (let i = from; i < to; i++) if (passes(way, path[i]!, path[i + 1]!)) count++;
  meter.work(4 * arcsPerLeaf + 20 * count);
  return count;
}

/** Whether an edge may intersect a ball. False positives are possible, but false negatives are not. */
export function mayTouch(tree: ArcTree, ball: Ball, meter: Pick<Meter, 'work'>): boolean {
  meter.work(1);
  if (chord(tree.centre, ball.centre) > tree.radius + ball.radius + tolerance) return false;
  if ('left' in tree) return mayTouch(tree.left, ball, meter) || mayTouch(tree.right, ball, meter);
  meter.work(4 * arcsPerLeaf);
  const { path, from, to } = tree;
  for (let i = from; i < to; i++) if (mayEnter(arcOf(path[i]!, path[i + 1]), ball)) return true;
  return false;
}

/** Yields the edges in path order, skipping subtrees that lie entirely outside `ball`. */
export function* edgesIn(tree: ArcTree, ball: Ball = tree): Generator<Edge, void> {
  const open = [tree];
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    if (gapBetween(node, ball) > tolerance) continue;
    if ('left' in node) open.push(node.right, node.left);
    else yield* edgesOf(node);
  }
}

/** A lower bound of the angle between anything in one ball and anything in the other. */
function gapBetween(a: Ball, b: Ball): number {
  const gap = chord(a.centre, b.centre) - a.radius - b.radius;
  return gap <= 0 ? 0 : 2 * Math.asin(Math.min(1, gap / 2));
}

/** Two points, and the angle between them. */
export interface Gap {
  readonly from: Vector;
  readonly to: Vector;
  readonly angle: number;
}

/**
 * Finds the nearest points of two trees whose arcs do not cross, by branch and bound.
 *
 * @param limit If given, the search only decides whether the trees come within this angle of each other. It
 * returns the first gap that is at most `limit`, or undefined if there is none.
 */
export function* narrowestGap(
  a: ArcTree,
  b: ArcTree,
  meter: Meter,
  limit?: number,
): Steps<Gap | undefined> {
  let best: Gap | undefined;
  let bound = limit ?? Infinity;
  const consider = (from: Vector, to: Vector): void => {
    const apart = angle(from, to);
    if (apart <= bound) [best, bound] = [{ from, to, angle: apart }, apart];
  };
  const open: (readonly [ArcTree, ArcTree])[] = [[a, b]];
  for (let pair = open.pop(); pair !== undefined; pair = open.pop()) {
    const [x, y] = pair;
    if (meter.work(8)) yield;
    if (gapBetween(x, y) > bound + tolerance) continue;
    const [split, other] = 'left' in x && (!('left' in y) || x.radius > y.radius) ? [x, y] : [y, x];
    if ('left' in split) {
      const { left, right } = split;
      const isLeftNearer = chord(left.centre, other.centre) < chord(right.centre, other.centre);
      for (const half of isLeftNearer ? [right, left] : [left, right])
        open.push(split === x ? [half, y] : [x, half]);
      continue;
    }
    const [ours, theirs] = [edgesOf(x as Leaf), edgesOf(y as Leaf)];
    for (const edge of ours) for (const end of endsOf(theirs)) consider(nearestOn(edge, end), end);
    for (const edge of theirs) for (const end of endsOf(ours)) consider(end, nearestOn(edge, end));
    if (best !== undefined && limit !== undefined) break;
    meter.work(20 * ours.length * theirs.length);
  }
  return best;
}

function endsOf(edges: readonly Edge[]): Vector[] {
  return [edges[0]!.start, ...edges.filter(({ radius }) => radius > 0).map(({ end }) => end)];
}
