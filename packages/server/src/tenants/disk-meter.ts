/**
 * Measures the namespaces that have a `disk_limit`. Each node measures the shards that it leads, and every process that
 * serves clients adds up the reports of all nodes. A shard without a report keeps its last size.
 */
import { isThemisError, Serial } from '@themisdb/base';
import { limitsOf, storesRows, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import type { OpenDatabase } from '@themisdb/database';
import { totalBytes } from '@themisdb/protocol';
import { sizeOfCollection } from '@themisdb/storage';
import type { NodeData } from '../contract/node-data.ts';

export interface ShardUsage {
  readonly shard: number;
  readonly bytes: readonly (readonly [namespace: string, bytes: number])[];
}

interface TableSample {
  readonly rows: number;
  readonly indexes: number;
  readonly storedBytes: number;
  /** The part of `storedBytes` that deleted rows take until a compaction. */
  readonly deadBytes: number;
}

const roundMs = 1000;
/** A measurement stays valid for this many times its duration, which bounds the cost of many tables. */
const restFactor = 20;
const tombstoneBytesMax = 128;
const sampledRows = 100;

/** A tenant that has deleted rows must not have to wait for a compaction. They are taken to be of average size. */
function deadBytesOf(now: Omit<TableSample, 'deadBytes'>, before: TableSample | undefined): number {
  if (before === undefined) return 0;
  if (now.rows === 0) return now.storedBytes;
  const removed = Math.max(0, before.rows - now.rows);
  const freed = removed && ((before.storedBytes - before.deadBytes) * removed) / before.rows;
  const growth = now.storedBytes - before.storedBytes;
  const tombstones = Math.min(growth, removed * (1 + now.indexes) * tombstoneBytesMax);
  return Math.min(now.storedBytes, Math.max(0, Math.round(before.deadBytes + freed + tombstones)));
}

export class DiskMeter {
  readonly #data: NodeData;
  readonly #database: OpenDatabase;
  readonly #measurements = new Serial();
  /** By shard and collection. */
  #samples = new Map<string, TableSample>();
  #own = { usage: [] as ShardUsage[], untilMs: -Infinity };
  #limited = { version: -1, namespaces: [] as string[] };
  readonly #byShard = new Map<number, ShardUsage>();

  constructor(data: NodeData, database: OpenDatabase) {
    this.#data = data;
    this.#database = database;
  }

  /** Measures the shards that this node leads, unless it has just done so. */
  report(): Promise<readonly ShardUsage[]> {
    const { clock } = this.#data.env;
    return this.#measurements.run(async () => {
      const startMs = clock.monotonicMs();
      if (startMs < this.#own.untilMs) return this.#own.usage;
      const usage = await this.#measure();
      const restMs = Math.max(roundMs / 2, restFactor * (clock.monotonicMs() - startMs));
      this.#own = { usage, untilMs: startMs + restMs };
      return usage;
    });
  }

  /** Keeps the database's `DiskLimits` up to date until it closes. @param gather Returns the reports of all nodes. */
  start(gather: () => Promise<readonly ShardUsage[]> = () => this.report()): void {
    const { env, closing } = this.#database;
    const round = (): void => {
      if (closing.aborted) return;
      this.#update(gather)
        .catch((error: unknown) => {
          if (!isThemisError(error)) env.reportBug?.(error);
        })
        .finally(() => env.timers.after(roundMs, round));
    };
    env.timers.after(0, round);
  }

  async #update(gather: () => Promise<readonly ShardUsage[]>): Promise<void> {
    if (this.#namespacesIn(this.#database.store.catalog()).length === 0) this.#byShard.clear();
    else for (const usage of await gather()) this.#byShard.set(usage.shard, usage);
    const used = new Map<string, number>();
    for (const shard of this.#data.shardMap.shards)
      for (const [namespace, bytes] of this.#byShard.get(shard)?.bytes ?? [])
        used.set(namespace, (used.get(namespace) ?? 0) + bytes);
    this.#database.diskLimits.update(used);
  }

  #namespacesIn(catalog: Catalog): readonly string[] {
    if (catalog.version !== this.#limited.version)
      this.#limited = {
        version: catalog.version,
        namespaces: catalog
          .namespaces()
          .filter((name) => limitsOf(catalog, name)?.diskBytesMax !== undefined),
      };
    return this.#limited.namespaces;
  }

  /** The deleted rows may have been the small ones, and the errors would add up. The rows that remain therefore set a bound. */
  async #deadBytesOf(
    table: CollectionInfo,
    now: Omit<TableSample, 'deadBytes'>,
    before: TableSample | undefined,
  ): Promise<number> {
    const estimate = deadBytesOf(now, before);
    if (estimate === 0 || now.rows === 0 || now.rows >= before!.rows) return estimate;
    let [rows, bytes] = [0, 0];
    for await (const records of this.#database.store.statistics.sample(table, sampledRows))
      for (const { byteLength } of records) [rows, bytes] = [rows + 1, bytes + byteLength];
    const liveBytesMin = rows && Math.round((now.rows * bytes) / rows);
    return Math.max(0, Math.min(estimate, now.storedBytes - liveBytesMin));
  }

  async #measure(): Promise<ShardUsage[]> {
    const samples = new Map<string, TableSample>();
    const usage: ShardUsage[] = [];
    const namespaces = this.#namespacesIn(this.#database.store.catalog());
    for (const [shard, replica] of this.#data.shards) {
      if (replica.status().role !== 'leader') continue;
      const bytes: [string, number][] = [];
      for (const namespace of namespaces) {
        let sum = 0;
        for (const table of replica.store.catalog().collections(namespace).filter(storesRows)) {
          const size = await sizeOfCollection(replica.store, table);
          const key = `${shard} ${table.id}`;
          const storedBytes = totalBytes(size) - size.history_bytes;
          const now = { rows: size.rows, indexes: size.indexes.length, storedBytes };
          const deadBytes = await this.#deadBytesOf(table, now, this.#samples.get(key));
          samples.set(key, { ...now, deadBytes });
          sum += storedBytes - deadBytes;
        }
        bytes.push([namespace, sum]);
      }
      usage.push({ shard, bytes });
    }
    this.#samples = samples;
    return usage;
  }
}
