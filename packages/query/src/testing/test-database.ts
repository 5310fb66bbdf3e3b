import { objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { indexKinds as builtInKinds } from '@themisdb/models';
import { EphemeralCipher } from '@themisdb/pki';
import { loadTokenHash } from '@themisdb/sharding';
import { openLocalShards } from '@themisdb/coordinator/testing';
import type { CollectionInfo, IndexSpec } from '@themisdb/catalog';
import { runTransaction, type Store } from '@themisdb/storage';
import { openTestEngine } from '@themisdb/storage/testing';
import { drawThresholds, makeSimEnv, withThresholds, type SimEnv } from '@themisdb/testing';
import { openWal } from '@themisdb/wal';
import { makeQueryEngine } from '../engine.ts';
import type { QueryEngine, QueryLimits, QueryRequest, QueryRun } from '../contract/query-engine.ts';

// Compiling WebAssembly takes real time, which simulated time does not wait for.
await loadTokenHash();

/** A store on the memory engine in simulated time, with a query engine. For tests. */
export class TestDatabase {
  /** The limits of every database, unless a test sets its own. */
  static limits: Partial<QueryLimits> = {};
  /** With small segments, even a few rows are processed as vectors. */
  static columns: { segmentRows: number; columnCacheBytes?: number } = { segmentRows: 31 };
  static #isDrawn = false;
  readonly env: SimEnv;
  readonly store: Store;
  readonly engine: QueryEngine;

  constructor(env: SimEnv, store: Store, engine: QueryEngine) {
    this.env = env;
    this.store = store;
    this.engine = engine;
  }

  /** Gives the databases that `body` opens the thresholds of a seed, and an engine with sorted runs. */
  static async withDrawnThresholds(seed: number, body: () => Promise<void>): Promise<void> {
    TestDatabase.#isDrawn = true;
    await withThresholds(drawThresholds(seed), body).finally(() => (TestDatabase.#isDrawn = false));
  }

  /** Runs a test body with a fresh database. */
  static async with(
    body: (database: TestDatabase) => Promise<void>,
    limits: Partial<QueryLimits> = {},
    shards = 1,
    indexKinds: typeof builtInKinds = builtInKinds,
  ): Promise<void> {
    const env = makeSimEnv(1);
    await env.run(async () => {
      const wal = await openWal(env, { directory: 'wal' });
      // Text and vector indexes then have segments on disk as well as in memory.
      const segmentLimits = { memoryEntities: 24, builtEntities: 384 };
      const options = {
        env,
        engine: await openTestEngine(env, TestDatabase.#isDrawn),
        wal,
        indexKinds,
        segmentLimits,
        ...(!TestDatabase.#isDrawn && TestDatabase.columns),
      };
      const { store, close } = await openLocalShards(options, shards);
      const engine = makeQueryEngine({
        store,
        env,
        limits: { ...TestDatabase.limits, ...limits },
        indexKinds,
        spill: { disk: env.disk, log: env.log, cipher: new EphemeralCipher() },
      });
      await body(new TestDatabase(env, store, engine));
      await engine.spill?.close();
      await close();
      await wal.close();
    });
  }

  collection(name: string): CollectionInfo {
    return this.store.catalog().find('default', name)!;
  }

  /** Makes a collection, its indexes, and its documents in one transaction. */
  async load(
    name: string,
    documents: readonly unknown[],
    indexes: readonly (Omit<IndexSpec, 'type'> & { readonly type?: string })[] = [],
    kind: 'document' | 'edge' | 'timeseries' = 'document',
  ): Promise<void> {
    const declared = kind === 'timeseries' ? { model: kind } : { type: kind };
    await this.store.createCollection('default', { name, ...declared });
    for (const spec of indexes) {
      await this.store.createIndex(this.collection(name), { type: 'persistent', ...spec });
    }

    const transaction = this.store.begin();
    const values = documents.map((document) => toValue(document) as ValueObject);
    const results = await transaction.writer(this.collection(name)).insertMany(values);
    for (const result of results) if ('error' in result) throw result.error;
    await transaction.commit();
  }

  /** A write without a transaction is committed. */
  async start(
    text: string,
    params: Readonly<Record<string, unknown>> = {},
    options: QueryRequest['options'] = {},
    more: Partial<QueryRequest> = {},
  ): Promise<QueryRun> {
    const values = toValue(params) as ValueObject;
    const request = { text, params: values, namespace: 'default', options, ...more };
    await this.engine.preparse(request);
    if (request.transaction !== undefined || !this.engine.modifies(text))
      return await this.engine.execute(request);
    let run: QueryRun | undefined;
    try {
      const { isolation } = options;
      await runTransaction(this.store, { isolation, isAutocommit: true }, async (begun) => {
        await run?.close();
        const transaction = request.authorize?.(begun) ?? begun;
        run = await this.engine.execute({ ...request, transaction });
      });
      return run!;
    } catch (error) {
      await run?.close();
      throw error;
    }
  }

  /** All results, as plain JSON. */
  async query(
    text: string,
    params: Readonly<Record<string, unknown>> = {},
    options: QueryRequest['options'] = {},
    more: Partial<QueryRequest> = {},
  ): Promise<unknown[]> {
    const run = await this.start(text, params, options, more);
    return plainValue(await run.all()) as unknown[];
  }

  plan(text: string, params: Readonly<Record<string, unknown>> = {}): string {
    const values = toValue(params) as ValueObject;
    const { planText } = this.engine.explain({ text, params: values, namespace: 'default' });
    // Script output must not depend on the number of shards.
    return planText.replace(/\n(strategy|placement): .*/g, '');
  }
}

export function toValue(value: unknown): Value {
  if (Array.isArray(value)) return value.map(toValue);
  if (typeof value !== 'object' || value === null) return value as Value;
  const entries = Object.entries(value).map(([name, each]) => [name, toValue(each)] as const);
  return objectFrom(Object.fromEntries(entries));
}

/** Converts an engine value for comparison with a literal: objects get a prototype, and −0 becomes 0. */
export function plainValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plainValue);
  if (typeof value === 'number') return value + 0;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, plainValue(item)]));
}
