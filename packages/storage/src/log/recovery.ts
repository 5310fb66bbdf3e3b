import type { KvEngine } from '@themisdb/kv';
import { decodeAnalyzers } from '../catalog/analyzers.ts';
import { decodeColocated, decodeEntry } from '../catalog/catalog-codec.ts';
import { CatalogView, type CatalogEntry } from '../catalog/catalog.ts';
import { decodeGraphs } from '../catalog/graphs.ts';
import { decodeNextIds, type NextIds } from '../catalog/stored-ids.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { Counters, decodeCount } from '../format/counters.ts';
import { idAtEnd, metaName, rangeOf, space, transactionOf, type KeySpace } from '../format/keys.ts';
import { decodeOwnership } from '../format/owned-ranges.ts';
import { decodeRetained, type Retained } from '../format/retained.ts';
import { sealValue } from '../format/sealed-value.ts';
import { formatVersion, readFormat } from '../format/versions.ts';
import { IndexStatisticsCache } from '../index/statistics.ts';
import type { PreparedTransactions } from '../participant/prepared-transactions.ts';
import { decodeDecision, decodePrepared } from '../participant/proposals.ts';
import { decodeReadLimit } from '../participant/read-timestamp-limit.ts';
import { decodeApplied, nothingApplied, type Applied } from './applied.ts';
import type { ForgottenPage } from '../catalog/forgotten.ts';

/** Everything that a store reads from the engine when it opens. */
export interface Recovered {
  readonly format: number;
  readonly applied: Applied;
  readonly catalog: CatalogView;
  readonly counters: Counters;
  readonly ids: NextIds;
  readonly retained: Retained;
  readonly statistics: IndexStatisticsCache;
  /** The membership, as encoded by the log. Undefined if none was ever stored. */
  readonly membership: Uint8Array | undefined;
  /** See `ReadTimestampLimit`. */
  readonly readLimit: Timestamp;
  /** See `DisownedEntries`. */
  readonly hasDisowned: boolean;
}

/**
 * Reads the shard's metadata from the engine. Later log entries are replayed through `StateMachine.apply`.
 * @throws FORMAT_UNKNOWN, DATA_CORRUPT
 */
export async function recover(engine: KvEngine, keys: KeySpace): Promise<Recovered> {
  const format = (await readFormat(engine, keys)) ?? (await recordFormat(engine, keys));
  const catalog = await readCatalog(engine, keys);
  return {
    format,
    applied: await readApplied(engine, keys),
    membership: await engine.get(keys.meta(metaName.membership)),
    readLimit: decodeReadLimit(await engine.get(keys.meta(metaName.readLimit))),
    hasDisowned: (await engine.get(keys.meta(metaName.disowned))) !== undefined,
    ...catalog,
    retained: decodeRetained(await engine.get(keys.meta(metaName.retention))),
    statistics: await readStatistics(engine, keys),
  };
}

/** Loads the prepare records and commit decisions of distributed transactions. */
export async function readPrepared(
  engine: KvEngine,
  keys: KeySpace,
  prepared: PreparedTransactions,
): Promise<void> {
  prepared.clear();
  for await (const batch of engine.scan(rangeOf(keys.whole(space.txn))))
    for (const { key, value } of batch) {
      const { kind, id } = transactionOf(key);
      if (kind === 'prepared') prepared.add(decodePrepared(id, value));
      else prepared.decisions.set(id, decodeDecision(value));
    }
}

async function readApplied(engine: KvEngine, keys: KeySpace): Promise<Applied> {
  const stored = await engine.get(keys.meta(metaName.applied));
  return stored === undefined ? nothingApplied : decodeApplied(stored);
}

async function readStatistics(engine: KvEngine, keys: KeySpace): Promise<IndexStatisticsCache> {
  const statistics = new IndexStatisticsCache();
  for await (const batch of engine.scan(rangeOf(keys.meta(metaName.statistics)))) {
    for (const { key, value } of batch) statistics.load(idAtEnd(key), value);
  }
  return statistics;
}

async function readCatalog(
  engine: KvEngine,
  keys: KeySpace,
): Promise<Pick<Recovered, 'catalog' | 'counters' | 'ids'>> {
  const entries: CatalogEntry[] = [];
  for await (const batch of engine.scan(rangeOf(keys.meta(metaName.collection)))) {
    for (const { key, value } of batch) entries.push(decodeEntry(idAtEnd(key), value));
  }
  const pages: ForgottenPage[] = [];
  for await (const batch of engine.scan(rangeOf(keys.meta(metaName.forgotten)))) {
    for (const { key, value } of batch) pages.push({ number: idAtEnd(key), bits: value });
  }
  const counters = new Counters();
  for await (const batch of engine.scan(rangeOf(keys.meta(metaName.count)))) {
    for (const { key, value } of batch) counters.set(idAtEnd(key), decodeCount(value));
  }
  const stored = await engine.get(keys.meta(metaName.ids));
  const graphs = await engine.get(keys.meta(metaName.graphs));
  const analyzers = await engine.get(keys.meta(metaName.analyzers));
  const colocated = await engine.get(keys.meta(metaName.colocated));
  const owned = await engine.get(keys.meta(metaName.ownedRanges));
  return {
    catalog: new CatalogView(
      1,
      entries,
      {
        graphs: graphs === undefined ? [] : decodeGraphs(graphs),
        analyzers: analyzers === undefined ? [] : decodeAnalyzers(analyzers),
        colocated: colocated === undefined ? new Map() : decodeColocated(colocated),
      },
      owned && decodeOwnership(owned).owned,
    ).without([], pages),
    counters,
    ids:
      stored === undefined
        ? { collection: 1, index: 1, permanent: 1, temporary: 1 }
        : decodeNextIds(stored),
  };
}

/** Records the data format in a new store. */
async function recordFormat(engine: KvEngine, keys: KeySpace): Promise<number> {
  const key = keys.meta(metaName.format);
  await engine.write([{ type: 'put', key, value: sealValue(formatVersion) }]);
  return formatVersion;
}
