import type { KeyText, TextRange } from '../format/keys.ts';

/** An entry of an `IntervalTree`. */
export interface Interval<Item> extends TextRange {
  readonly item: Item;
  /** Orders equal lower bounds, and balances the tree. */
  readonly priority: number;
  /** The highest upper bound in the subtree. */
  end: KeyText;
  left: Tree<Item>;
  right: Tree<Item>;
}

type Tree<Item> = Interval<Item> | undefined;

/** Finds the ranges that overlap a key or a range, in logarithmic time. It is an augmented treap. */
export class IntervalTree<Item> {
  #root: Tree<Item>;
  #priority = 1;

  add({ gte, lt }: TextRange, item: Item): Interval<Item> {
    // This generator has the full period of 2^32, so priorities are distinct.
    const priority = (this.#priority = (Math.imul(this.#priority, 1664525) + 1013904223) | 0);
    const entry = { gte, lt, item, priority, end: lt, left: undefined, right: undefined };
    const [before, after] = split(this.#root, entry);
    this.#root = join(join(before, entry), after);
    return entry;
  }

  delete(entry: Interval<Item>): void {
    this.#root = join(...split(this.#root, entry));
  }

  /** Adds the items whose range has a key from `first` to `last`, both inclusive. */
  collect(first: KeyText, last: KeyText, found: Set<Item>): void {
    collect(this.#root, first, last, found);
  }
}

function collect<Item>(tree: Tree<Item>, first: KeyText, last: KeyText, found: Set<Item>): void {
  for (let node = tree; node !== undefined && node.end > first; node = node.right) {
    collect(node.left, first, last, found);
    if (node.gte > last) return;
    if (node.lt > first) found.add(node.item);
  }
}

/** Returns the entries before and after `at`, which is in neither part. */
function split<Item>(node: Tree<Item>, at: Interval<Item>): [Tree<Item>, Tree<Item>] {
  if (node === undefined || node === at) return [node?.left, node?.right];
  // The multiplication makes the order of equal bounds independent of their depth.
  const isBefore =
    node.gte === at.gte
      ? Math.imul(node.priority, 0x9e3779b1) < Math.imul(at.priority, 0x9e3779b1)
      : node.gte < at.gte;
  const [before, after] = split(isBefore ? node.right : node.left, at);
  return isBefore
    ? [link(node, node.left, before), after]
    : [before, link(node, after, node.right)];
}

function join<Item>(before: Tree<Item>, after: Tree<Item>): Tree<Item> {
  if (before === undefined || after === undefined) return before ?? after;
  return before.priority > after.priority
    ? link(before, before.left, join(before.right, after))
    : link(after, join(before, after.left), after.right);
}

function link<Item>(node: Interval<Item>, left: Tree<Item>, right: Tree<Item>): Interval<Item> {
  node.left = left;
  node.right = right;
  node.end = left !== undefined && left.end > node.lt ? left.end : node.lt;
  if (right !== undefined && right.end > node.end) node.end = right.end;
  return node;
}
