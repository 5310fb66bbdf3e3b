import type { Wal, WalRecord } from '@themisdb/wal';

/** The WAL's records, keyed by WAL group. */
export type LoggedGroups = ReadonlyMap<number, readonly WalRecord[]>;

/**
 * Reads the WAL records that replicas need when they open. Replicas opened together at node startup
 * share one pass over the WAL. A replica opened later replays only its own groups.
 */
export class LogReader {
  readonly #wal: Wal;
  readonly #isLarge: boolean;
  readonly #requested = new Set<number>();
  #first: Promise<LoggedGroups> | undefined;
  #isInitialPassDone = false;

  /** @param isLarge Whether the log may hold a backlog for followers, which need not fit in memory. */
  constructor(wal: Wal, isLarge = false) {
    this.#isLarge = isLarge;
    this.#wal = wal;
  }

  /** @param applied Resolves to the first group's applied index. A large log is read only from that index on. */
  read(groups: readonly number[], applied?: Promise<number>): Promise<LoggedGroups> {
    if (this.#isLarge) return this.#readLater(groups, applied);
    if (this.#isInitialPassDone) return this.#readLater(groups);
    for (const group of groups) this.#requested.add(group);
    this.#first ??= Promise.resolve().then(() => {
      this.#isInitialPassDone = true;
      return this.#wal.readGroups([...this.#requested]);
    });
    return this.#first;
  }

  async #readLater(groups: readonly number[], applied?: Promise<number>): Promise<LoggedGroups> {
    const found = new Map<number, WalRecord[]>();
    for (const group of groups) {
      const records: WalRecord[] = [];
      const isSkipping = applied !== undefined && group === groups[0];
      const from = isSkipping ? Math.min(await applied, this.#wal.bounds(group)?.last ?? 1) : 1;
      for await (const batch of this.#wal.replay(group, from))
        for (const record of batch) records.push({ ...record, payload: record.payload.slice() });
      found.set(group, records);
    }
    return found;
  }
}
