import { assert } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';

interface Entry {
  readonly info: CollectionInfo;
  readonly isDropped: boolean;
}

const pageBits = 7;

function byName(a: CollectionInfo, b: CollectionInfo): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : a.id - b.id;
}

/** The collections of one namespace, in the order of their names. */
class Listing {
  readonly all: readonly CollectionInfo[];
  readonly visible: readonly CollectionInfo[];
  readonly #found = new Map<string, CollectionInfo>();

  constructor(collections: CollectionInfo[]) {
    this.all = collections.sort(byName);
    this.visible = this.all.filter(({ state }) => state !== 'hidden');
    assert(
      this.visible.every(({ name }, i, list) => i === 0 || name !== list[i - 1]!.name),
      'two collections have the same name',
    );
  }

  find(name: string): CollectionInfo | undefined {
    return this.#found.get(name) ?? this.#search(name);
  }

  #search(name: string): CollectionInfo | undefined {
    for (let low = 0, high = this.visible.length; low < high;) {
      const middle = (low + high) >>> 1;
      const info = this.visible[middle]!;
      if (info.name === name) {
        this.#found.set(info.name, info);
        return info;
      }
      if (info.name < name) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }
}

/**
 * An immutable set of catalog entries. A changed copy shares the other namespaces and most pages of ids, so that a schema
 * change does not revisit the dropped collections, of which each TRUNCATE leaves one.
 */
export class EntrySet<Item extends Entry> implements Iterable<Item> {
  /** The namespaces that have collections. */
  readonly listings: ReadonlyMap<string, Listing>;
  readonly #pages: Map<number, Map<number, Item>>;
  #sorted: readonly CollectionInfo[] | undefined;

  /** Adds entries to those of `base`. The last entry with an id counts. */
  constructor(entries: Iterable<Item>, base?: EntrySet<Item>) {
    const shared = base && base.#pages;
    const listings = (this.listings = new Map(base?.listings));
    const changed = new Map<number, Item>();
    const added = new Map<string, CollectionInfo[]>();
    this.#pages = new Map(shared);
    for (const entry of entries) changed.set(entry.info.id, entry);
    for (const [id, entry] of changed) {
      const at = id >>> pageBits;
      if (this.#pages.get(at) === shared?.get(at)) this.#pages.set(at, new Map(shared?.get(at)));
      for (const { info } of [entry, this.get(id) ?? entry])
        if (!added.has(info.namespace)) added.set(info.namespace, []);
      this.#pages.get(at)!.set(id, entry);
      if (!entry.isDropped) added.get(entry.info.namespace)!.push(entry.info);
    }
    for (const [namespace, own] of added) {
      const all =
        listings
          .get(namespace)
          ?.all.filter(({ id }) => !changed.has(id))
          .concat(own) ?? own;
      if (all.length === 0) listings.delete(namespace);
      else listings.set(namespace, new Listing(all));
    }
  }

  get(id: number): Item | undefined {
    return this.#pages.get(id >>> pageBits)?.get(id);
  }

  /** The collections of all namespaces, in the order of their names. */
  get sorted(): readonly CollectionInfo[] {
    return (this.#sorted ??= [...this.listings.values()].flatMap(({ all }) => all).sort(byName));
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (const page of this.#pages.values()) yield* page.values();
  }
}
