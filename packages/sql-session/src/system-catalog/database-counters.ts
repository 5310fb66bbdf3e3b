// The work of SQL in each database since this node started. `pg_stat_database` adds up the counters of all nodes.

import { LRUCache } from 'lru-cache';
import type { QueryStats } from '@themisdb/query';

/** The names are those of the columns. */
export const counterNames = [
  'numbackends',
  'sessions',
  'xact_commit',
  'xact_rollback',
  'deadlocks',
  'tup_returned',
  'tup_fetched',
  'tup_inserted',
  'tup_updated',
  'tup_deleted',
  'temp_files',
  'temp_bytes',
] as const;

export type DatabaseCounters = { readonly namespace: string; readonly oid: number } & Record<
  (typeof counterNames)[number],
  number
>;

/** Test suites create and drop databases without end. */
const databasesMax = 10_000;

export class CountersByDatabase {
  readonly #all = new LRUCache<number, DatabaseCounters>({
    maxSize: databasesMax,
    sizeCalculation: () => 1,
  });

  /** @param oid Tells the database from an earlier one of the same name. */
  of(namespace: string, oid: number): DatabaseCounters {
    let counters = this.#all.get(oid);
    if (counters === undefined) {
      const zeros = Object.fromEntries(counterNames.map((name) => [name, 0]));
      counters = { ...zeros, namespace, oid } as DatabaseCounters;
      this.#all.set(oid, counters);
    }
    return counters;
  }

  report(): DatabaseCounters[] {
    return Array.from(this.#all.values(), (counters) => ({ ...counters }));
  }
}

/** @param verb The start of the command tag. It decides how the written rows count. */
export function countStatement(counters: DatabaseCounters, verb: string, stats: QueryStats): void {
  const { scannedFull, scannedIndex, writesExecuted, spilledBytes = 0 } = stats;
  counters.tup_returned += scannedFull + scannedIndex;
  counters.tup_fetched += scannedIndex;
  if (verb.startsWith('INSERT')) counters.tup_inserted += writesExecuted;
  else if (verb === 'DELETE') counters.tup_deleted += writesExecuted;
  else counters.tup_updated += writesExecuted;
  counters.temp_files += Number(spilledBytes > 0);
  counters.temp_bytes += spilledBytes;
}
