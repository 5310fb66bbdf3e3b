import type { Wal, WalRecord } from '@themisdb/wal';

/** The WAL's records, keyed by WAL group. */
export type LoggedGroups = ReadonlyMap<number, readonly WalRecord[]>;

/**
 * Reads the WAL records that replicas need when they open. Replicas opened together at node startup
 * share one pass over the WAL. A replica opened later replays only its own groups.
 */
export class LogReader {
  readonly #wal: Wal;
  readonly #requested = new Set<number>();
  #first: Promise<LoggedGroups> | undefined;
  #isInitialPassDone = false;

  constructor(wal: Wal) {
    this.#wal = wal;
  }

  read(groups: readonly number[]): Promise<LoggedGroups> {
    if (this.#isInitialPassDone) return this.#readLater(groups);
    for (const group of groups) this.#requested.add(group);
    this.#first ??= Promise.resolve().then(() => {
      this.#isInitialPassDone = true;
      return this.#wal.readGroups([...this.#requested]);
    });
    return this.#first;
  }

  async #readLater(groups: readonly number[]): Promise<LoggedGroups> {
    const found = new Map<number, WalRecord[]>();
    for (const group of groups) {
      const records: WalRecord[] = [];
      for await (const batch of this.#wal.replay(group))
        for (const record of batch) records.push({ ...record, payload: record.payload.slice() });
      found.set(group, records);
    }
    return found;
  }
}
