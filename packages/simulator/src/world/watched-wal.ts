import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Wal, WalRecord, WalStats } from '@themisdb/wal';
import type { Ledger, LoggedEntry } from './ledger.ts';
import { hashOf, stateGroupOf } from './ledger.ts';

/** A log that records all calls in the ledgers of its shards. */
export class WatchedWal implements Wal {
  readonly #inner: Wal;
  readonly #ledgers: readonly Ledger[];
  readonly #onAppend: () => void;
  readonly #onReplaced: () => void;
  readonly #refuses: (records: readonly WalRecord[]) => boolean;

  constructor(
    inner: Wal,
    ledgers: readonly Ledger[],
    on: {
      readonly append: () => void;
      readonly replaced: () => void;
      readonly refuses: (records: readonly WalRecord[]) => boolean;
    },
  ) {
    this.#inner = inner;
    this.#ledgers = ledgers;
    this.#onAppend = on.append;
    this.#onReplaced = on.replaced;
    this.#refuses = on.refuses;
  }

  async append(records: readonly WalRecord[]): Promise<void> {
    if (this.#refuses(records)) {
      await Promise.resolve();
      throw themisError('DISK_FULL', { message: 'no space for these records: simulated' });
    }
    const mine = this.#ledgers.map((ledger) => ledger.appending(records, this.#onReplaced));
    this.#onAppend();
    try {
      await this.#inner.append(records);
    } catch (error) {
      for (const [i, ledger] of this.#ledgers.entries())
        ledger.refused(mine[i]!, hasCode(error, 'DISK_FULL'));
      throw error;
    }
    for (const [i, ledger] of this.#ledgers.entries()) ledger.appended(mine[i]!);
  }

  reserve(bytes: number): Promise<void> | undefined {
    return this.#inner.reserve(bytes);
  }

  replay(group: number, fromIndex?: number): AsyncIterableIterator<WalRecord[]> {
    return this.#inner.replay(group, fromIndex);
  }

  readGroups(groups: readonly number[]): Promise<ReadonlyMap<number, readonly WalRecord[]>> {
    return this.#inner.readGroups(groups);
  }

  bounds(group: number): { readonly first: number; readonly last: number } | undefined {
    return this.#inner.bounds(group);
  }

  groups(): number[] {
    return this.#inner.groups();
  }

  truncateBefore(group: number, index: number): Promise<void> {
    for (const ledger of this.#ledgers) ledger.truncate(group, index);
    return this.#inner.truncateBefore(group, index);
  }

  stats(): WalStats {
    return this.#inner.stats();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

export async function entriesIn(wal: Wal, group: number): Promise<Map<number, LoggedEntry>> {
  const found = new Map<number, LoggedEntry>();
  for await (const records of wal.replay(group))
    for (const { index, term, payload } of records)
      found.set(index, { term, hash: hashOf(payload) });
  return found;
}

/** Reads the hard state from the log, in the format of `state-record.ts` in replication. */
export async function hardStateIn(
  wal: Wal,
  shard: number,
): Promise<
  { readonly replicaId: number; readonly term: number; readonly vote: number } | undefined
> {
  let last: Uint8Array | undefined;
  for await (const records of wal.replay(stateGroupOf(shard)))
    last = records.at(-1)?.payload.slice() ?? last;
  if (last === undefined) return undefined;
  const [, replicaId, , term, vote] = varintsOf(last.subarray(1), 5);
  return { replicaId: replicaId!, term: term!, vote: vote! };
}

function varintsOf(bytes: Uint8Array, count: number): number[] {
  const values: number[] = [];
  for (let at = 0; values.length < count;) {
    let value = 0;
    let unit = 1;
    for (let more = true; more; unit *= 128) {
      const byte = bytes[at++]!;
      value += (byte & 127) * unit;
      more = byte >= 128;
    }
    values.push(value);
  }
  return values;
}
