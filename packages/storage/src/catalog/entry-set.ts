import { assert } from '@themisdb/base';
import { CatalogIndex, type CatalogKey, type CollectionInfo } from '@themisdb/catalog';
import { PersistentMap } from './persistent-map.ts';
import { Forgotten, type ForgottenPage } from './forgotten.ts';

interface Entry {
  readonly info: CollectionInfo;
  readonly isDropped: boolean;
}

/** By id. */
type Collections = PersistentMap<CollectionInfo>;
/** The contents of a `CatalogIndex`. */
type Groups = PersistentMap<Collections>;

const empty = new PersistentMap<never>();
const none: readonly CollectionInfo[] = [];
const byName = new CatalogIndex(({ name }) => [name]);
const sortedLists = new WeakMap<Collections, readonly CollectionInfo[]>();

function sorted(collections: Collections | undefined): readonly CollectionInfo[] {
  if (collections === undefined) return none;
  let list = sortedLists.get(collections);
  if (list === undefined) {
    list = collections
      .values()
      .sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.id - b.id));
    sortedLists.set(collections, list);
  }
  return list;
}

/**
 * An immutable set of collections with secondary indexes. A version derives an index when it is first used, from the
 * version that derived it last and the difference between the two.
 */
class Listing {
  readonly collections: Collections;
  /** Shared by all versions. */
  readonly #latest: WeakMap<
    CatalogIndex,
    { readonly collections: Collections; readonly groups: Groups }
  >;
  readonly #indexes = new Map<CatalogIndex, Groups>();
  readonly #found = new Map<string, CollectionInfo>();

  constructor(collections: Collections, earlier: Listing | undefined) {
    this.collections = collections;
    this.#latest = earlier === undefined ? new WeakMap() : earlier.#latest;
  }

  get all(): readonly CollectionInfo[] {
    return sorted(this.collections);
  }

  find(name: string): CollectionInfo | undefined {
    let found = this.#found.get(name);
    if (found !== undefined) return found;
    found = this.lookup(byName, name)[0];
    if (found !== undefined) this.#found.set(found.name, found);
    return found;
  }

  lookup(index: CatalogIndex, key: CatalogKey): readonly CollectionInfo[] {
    return sorted(this.groups(index).get(key));
  }

  groups(index: CatalogIndex): Groups {
    return this.#indexes.get(index) ?? this.#derive(index);
  }

  #derive(index: CatalogIndex): Groups {
    const latest = this.#latest.get(index);
    let groups: Groups = latest?.groups ?? empty;
    const set = (key: CatalogKey, id: number, info: CollectionInfo | undefined): void => {
      const old: Collections = groups.get(key) ?? empty;
      const group = old.with(id, info);
      groups = groups.with(key, group.isEmpty ? undefined : group);
    };
    for (const { before, after } of this.collections.changesSince(latest?.collections ?? empty)) {
      if (before !== undefined)
        for (const key of index.keysOf(before)) set(key, before.id, undefined);
      if (after !== undefined) for (const key of index.keysOf(after)) set(key, after.id, after);
    }
    this.#latest.set(index, { collections: this.collections, groups });
    this.#indexes.set(index, groups);
    return groups;
  }
}

/** An immutable set of catalog entries. Making a changed copy visits only the changed entries. */
export class EntrySet<Item extends Entry> implements Iterable<Item> {
  /** The collections that can be found by name, for each namespace that has any. */
  readonly listings: ReadonlyMap<string, Listing>;
  /** The collections of all namespaces, including the hidden ones. */
  readonly stored: Listing;
  readonly dropped: PersistentMap<Item>;
  readonly forgotten: Forgotten;
  readonly #byId: PersistentMap<Item>;

  /** Adds entries to those of `base`. The last entry with an id counts. Then removes those of `removed`. */
  constructor(
    entries: Iterable<Item>,
    base?: EntrySet<Item>,
    removed: readonly number[] = [],
    pages: readonly ForgottenPage[] = [],
  ) {
    this.forgotten = (base?.forgotten ?? new Forgotten()).with(pages);
    const listings = new Map(base?.listings);
    const changed = new Map<string, Collections>();
    const infos: CollectionInfo[] = [];
    let stored: Collections = base?.stored.collections ?? empty;
    this.dropped = base?.dropped ?? empty;
    this.#byId = base === undefined ? empty : base.#byId;
    const list = ({ namespace, id }: CollectionInfo, info: CollectionInfo | undefined): void => {
      const old: Collections =
        changed.get(namespace) ?? listings.get(namespace)?.collections ?? empty;
      changed.set(namespace, old.with(id, info));
    };
    for (const entry of entries) {
      const { info, isDropped } = entry;
      const before = stored.get(info.id);
      if (before !== undefined) list(before, undefined);
      if (!isDropped && info.state !== 'hidden') list(info, info);
      stored = stored.with(info.id, isDropped ? undefined : info);
      this.dropped = this.dropped.with(info.id, isDropped ? entry : undefined);
      this.#byId = this.#byId.with(info.id, entry);
      infos.push(info);
    }
    for (const id of removed) {
      const before = stored.get(id);
      if (before !== undefined) list(before, undefined);
      stored = stored.with(id, undefined);
      this.dropped = this.dropped.with(id, undefined);
      this.#byId = this.#byId.with(id, undefined);
    }
    for (const [namespace, collections] of changed)
      if (collections.isEmpty) listings.delete(namespace);
      else listings.set(namespace, new Listing(collections, listings.get(namespace)));
    for (const { namespace, name } of infos)
      assert(
        (listings.get(namespace)?.lookup(byName, name).length ?? 0) <= 1,
        'two collections have the same name',
      );
    this.listings = listings;
    this.stored = new Listing(stored, base?.stored);
  }

  get(id: number): Item | undefined {
    return this.#byId.get(id);
  }

  /** In the order of the ids. */
  [Symbol.iterator](): Iterator<Item> {
    return this.#byId
      .values()
      .sort((a, b) => a.info.id - b.info.id)
      .values();
  }
}
