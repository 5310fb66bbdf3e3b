// A hash array mapped trie (Bagwell, "Ideal Hash Trees") with path copying. Versions of a map share all unchanged nodes,
// so comparing two of them takes time in proportion to their difference.

import type { CatalogKey } from '@themisdb/catalog';

interface Leaf<Item> {
  readonly hash: number;
  readonly key: CatalogKey;
  readonly item: Item;
  /** The next leaf with the same hash. */
  readonly next: Leaf<Item> | undefined;
}

type Node<Item> = Leaf<Item> | Node<Item>[] | undefined;

const bits = 4;
const width = 1 << bits;

/** FNV-1a for strings. Ids are dense, so they are their own hashes. */
function hashOf(key: CatalogKey): number {
  if (typeof key !== 'string') return Number(key) | 0;
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return hash;
}

function slotOf(hash: number, shift: number): number {
  return (hash >>> shift) & (width - 1);
}

function addLeaves<Item>(node: Node<Item>, leaves: Leaf<Item>[] = []): Leaf<Item>[] {
  if (Array.isArray(node)) for (const child of node) addLeaves(child, leaves);
  else for (let leaf = node; leaf !== undefined; leaf = leaf.next) leaves.push(leaf);
  return leaves;
}

function put<Item>(
  node: Node<Item>,
  shift: number,
  hash: number,
  key: CatalogKey,
  item: Item | undefined,
): Node<Item> {
  if (node === undefined || (!Array.isArray(node) && node.hash === hash)) {
    let next: Leaf<Item> | undefined;
    for (let leaf = node; leaf !== undefined; leaf = leaf.next)
      if (leaf.key !== key) next = { ...leaf, next };
    return item === undefined ? next : { hash, key, item, next };
  }
  const children = Array.isArray(node)
    ? node.slice()
    : Array.from({ length: width }, (_, slot) =>
        slot === slotOf(node.hash, shift) ? node : undefined,
      );
  const slot = slotOf(hash, shift);
  children[slot] = put(children[slot], shift + bits, hash, key, item);
  if (item !== undefined) return children;
  const left = children.filter((child) => child !== undefined);
  return left.length > 1 || Array.isArray(left[0]) ? children : left[0];
}

function some<Item>(node: Node<Item>, test: (item: Item) => boolean): boolean {
  return Array.isArray(node)
    ? node.some((child) => some(child, test))
    : addLeaves(node).some(({ item }) => test(item));
}

interface Difference<Item> {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
}

function addDifferences<Item>(from: Node<Item>, to: Node<Item>, found: Difference<Item>[]): void {
  if (from === to) return;
  if (Array.isArray(from) && Array.isArray(to)) {
    for (let slot = 0; slot < width; slot++) addDifferences(from[slot], to[slot], found);
    return;
  }
  const old = new Map(addLeaves(from).map(({ key, item }) => [key, item]));
  for (const { key, item } of addLeaves(to)) {
    if (old.get(key) !== item) found.push({ before: old.get(key), after: item });
    old.delete(key);
  }
  for (const before of old.values()) found.push({ before, after: undefined });
}

/** An immutable map without an order. */
export class PersistentMap<Item> {
  readonly #root: Node<Item>;

  constructor(root?: Node<Item>) {
    this.#root = root;
  }

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  get(key: CatalogKey): Item | undefined {
    const hash = hashOf(key);
    let node = this.#root;
    for (let shift = 0; Array.isArray(node); shift += bits) node = node[slotOf(hash, shift)];
    while (node !== undefined && node.key !== key) node = node.next;
    return node?.item;
  }

  /** Returns a changed copy. Without an item, it lacks the key. */
  with(key: CatalogKey, item: Item | undefined): PersistentMap<Item> {
    return this.get(key) === item
      ? this
      : new PersistentMap(put(this.#root, 0, hashOf(key), key, item));
  }

  keys(): CatalogKey[] {
    return addLeaves(this.#root).map(({ key }) => key);
  }

  values(): Item[] {
    return addLeaves(this.#root).map(({ item }) => item);
  }

  some(test: (item: Item) => boolean): boolean {
    return some(this.#root, test);
  }

  /** The items that were added, replaced or removed. */
  changesSince(other: PersistentMap<Item>): Difference<Item>[] {
    const found: Difference<Item>[] = [];
    addDifferences(other.#root, this.#root, found);
    return found;
  }
}
