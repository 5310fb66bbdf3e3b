import { makeObject, type ValueObject } from '@themisdb/base';
import { msOfTimestamp, oldestKept, tryTimestamp } from '@themisdb/storage';
import type {
  BackedUpCatalog,
  BackedUpCollection,
  BackedUpIndex,
  BackupHead,
} from '../format/format.ts';

/** The definitions that one collection had from the start of a chain to the target time of a restore. */
export class CollectionHistory {
  /** The definition at the target time. */
  last: BackedUpCollection;
  /** Whether an incremental part changes its data. */
  isWritten = false;
  readonly first: BackedUpCollection;
  /** The earlier definitions, oldest first, each with the version that ended it. */
  readonly #earlier: (Pick<BackedUpCollection, 'layout'> & {
    readonly until: string;
    readonly oldestMs: number;
  })[] = [];

  constructor(first: BackedUpCollection) {
    this.last = this.first = first;
  }

  redefine(next: BackedUpCollection, until: string): void {
    const { layout, spec } = this.last;
    const namesOf = (each: BackedUpCollection): string =>
      JSON.stringify(each.layout?.slots.map(({ name }) => name));
    if (spec.retention !== next.spec.retention || namesOf(this.last) !== namesOf(next))
      this.#earlier.push({ until, layout, oldestMs: oldestKept(spec, msOf(until)) });
    this.last = next;
  }

  /**
   * Whether an index accepts every state through which a restore passes. A later index may refuse earlier rows, and a
   * unique value can occur twice while the changes of one transaction are replayed.
   */
  holdsThroughout({ id, unique }: BackedUpIndex): boolean {
    if (unique === true && this.isWritten) return false;
    return id !== undefined && this.first.indexes.some((index) => index.id === id);
  }

  /** Whether the rows of a version have the columns of the target time. */
  hasLastLayoutAt(version: string): boolean {
    return this.#earlier.length === 0 || this.#earlier.at(-1)!.until <= version;
  }

  /** Applies the later changes of columns to a row that was written at a version. */
  upgraded(row: ValueObject, version: string): ValueObject {
    const before = this.#earlier.find(({ until }) => until > version)?.layout?.slots;
    if (before === undefined) return row;
    const out = makeObject();
    const slotted = new Set(before.map(({ name }) => name));
    for (const name of Object.keys(row)) if (!slotted.has(name)) out[name] = row[name]!;
    for (const [n, { name, missing }] of this.last.layout!.slots.entries()) {
      if (name === undefined) continue;
      const old = before[n]?.name;
      const value = old === undefined ? missing : Object.hasOwn(row, old) ? row[old] : undefined;
      if (value !== undefined) out[name] = value;
    }
    return out;
  }

  /** Returns the time before which the points of a version expired under a retention period that has since changed. */
  expiredBefore(version: string): number {
    return Math.max(
      ...this.#earlier.filter(({ until }) => until > version).map(({ oldestMs }) => oldestMs),
    );
  }
}

/** The definitions of a chain of backups, up to the target time of a restore. */
export class Timeline {
  /** The graphs, analyzers and co-located namespaces at the target time. */
  named: Omit<BackedUpCatalog, 'collections'> = { graphs: [], analyzers: [], colocated: [] };
  /** The collections that were dropped, in order. */
  readonly drops: { readonly namespace: string; readonly name: string; readonly timeMs: number }[] =
    [];
  /** In a partial chain: the omitted shards, and the collections that may have rows there. */
  omittedShards: readonly number[] = [];
  readonly incomplete: Set<number> = new Set();
  /** The version of the full backup. */
  start = '';
  readonly #histories = new Map<number, CollectionHistory>();
  readonly #upTo: string | undefined;

  constructor(upTo: string | undefined) {
    this.#upTo = upTo;
  }

  /** The collections that exist at the target time. */
  get collections(): CollectionHistory[] {
    return [...this.#histories.values()].filter(({ last }) => last.isHidden !== true);
  }

  reaches(version: string): boolean {
    return version <= (this.#upTo ?? version);
  }

  /** Adds the header of the next part. */
  add(head: BackupHead): void {
    this.start ||= head.version;
    this.omittedShards = head.omitted?.shards ?? [];
    for (const id of head.omitted?.collections ?? []) this.incomplete.add(id);
    for (const { version, dropped, ...changed } of head.schemaChanges ?? [])
      if (this.reaches(version)) this.#apply(version, dropped, changed);
    if (head.kind === 'full' || this.reaches(head.version)) {
      const listed = new Set(head.collections.map(({ id }) => id));
      this.#apply(
        head.version,
        [...this.#histories.keys()].filter((id) => !listed.has(id)),
        head,
      );
    } else head.collections.forEach((later) => this.#adoptKeys(later));
    for (const id of head.written ?? [])
      if (this.#histories.has(id)) this.#histories.get(id)!.isWritten = true;
  }

  #apply(
    version: string,
    dropped: readonly number[],
    { collections = [], ...named }: Partial<BackedUpCatalog>,
  ): void {
    for (const id of dropped) {
      const last = this.#histories.get(id)?.last;
      if (last !== undefined && last.isHidden !== true)
        this.drops.push({ namespace: last.namespace, name: last.spec.name, timeMs: msOf(version) });
      this.#histories.delete(id);
    }
    for (const each of collections)
      if (this.#histories.has(each.id)) this.#histories.get(each.id)!.redefine(each, version);
      else this.#histories.set(each.id, new CollectionHistory(each));
    this.named = { ...this.named, ...named };
  }

  /** A later state of a keyring has all earlier keys, and is wrapped by a newer root key. */
  #adoptKeys({ id, spec: later }: BackedUpCollection): void {
    const [history, keyring] = [this.#histories.get(id), later.encryption?.keyring];
    if (keyring === undefined || history?.last.spec.encryption?.keyring?.id !== keyring.id) return;
    const { spec } = history.last;
    history.last = {
      ...history.last,
      spec: { ...spec, encryption: { ...spec.encryption!, keyring } },
    };
  }
}

function msOf(version: string): number {
  return msOfTimestamp(tryTimestamp(version)!);
}
