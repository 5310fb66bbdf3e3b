import { restoreBackup, takeBackup, takeRunBackup, type Part } from '@themisdb/backup/testing';
import { hasCode, isThemisError } from '@themisdb/base';
import type { Coordinator } from '@themisdb/coordinator';
import type { CollectionInfo } from '@themisdb/catalog';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { KeyManager } from '../../encryption/key-rotation.ts';
import type { OpenDatabase } from '../../session/open-database.ts';
import {
  openTestDatabase,
  testRootKeys,
  type TestDatabase,
  type TestDatabaseOptions,
} from '../test-database.ts';
import { FeedConsumer } from './feed-consumer.ts';
import { applied, emptyModel, mustHold, referencesTo, type Model } from './model.ts';
import { mustBeOneOf, observe } from './observe.ts';
import {
  drawDataChange,
  drawSchemaChange,
  drawWrite,
  type Draw,
  type Operation,
  type Write,
} from './operations.ts';
import { checkRecovery, type PastState } from './recovery.ts';
import { drawSql } from './sql-operations.ts';
import { runJobs } from '../jobs.ts';
import type { JobRegistry } from '../../jobs/job-registry.ts';

/** An operation and the error with which it ended, if any. */
interface Outcome {
  readonly operation: Pick<Operation, 'text' | 'apply'>;
  readonly error: Error | undefined;
}

/** SQL sessions, which a later package provides. */
export interface SqlClient {
  /** Runs statements in one transaction of a new session. @throws A ThemisError */
  run(database: OpenDatabase, text: string): Promise<void>;
  listen(database: OpenDatabase, channel: string): Promise<Listener>;
}

interface Listener {
  /** Returns the payloads that have been committed since the last call. */
  take(): Promise<readonly string[]>;
  close(): void;
}

/**
 * Runs random steps against a database and the model, and compares them after each.
 * @throws An error with the seed and all steps so far, at the first difference.
 */
export async function runModel(
  seed: number,
  steps: number,
  sql: SqlClient,
  { isSqlOnly = false }: { readonly isSqlOnly?: boolean } = {},
): Promise<void> {
  const env = makeSimEnv(seed);
  const options = { shards: seed % 2 === 0 ? 3 : 1, rootKeys: () => testRootKeys(1) };
  const run = new ModelRun(env, options, await env.run(() => openTestDatabase(env, options)), sql);
  try {
    for (let n = 0; n < steps; n++)
      await env.run(() => run.step(isSqlOnly), { virtualMsMax: 60_000, eventsMax: 20_000 });
    await env.run(() => run.close());
  } catch (error) {
    throw new Error(`seed ${seed}: ${String(error)}\n${run.history.join('\n')}`, { cause: error });
  }
}

class ModelRun {
  readonly history: string[] = [];
  readonly #env: SimEnv;
  readonly #sql: SqlClient;
  #listener: Listener | undefined;
  /** The notifications that the current step has committed. */
  readonly #sent: string[] = [];
  #feed = new FeedConsumer();
  #options: TestDatabaseOptions;
  #test: TestDatabase;
  #keys: KeyManager;
  #jobs: JobRegistry;
  #model = emptyModel();
  #backup: readonly Part[] = [];

  constructor(env: SimEnv, options: TestDatabaseOptions, test: TestDatabase, sql: SqlClient) {
    this.#sql = sql;
    this.#env = env;
    this.#options = options;
    this.#test = test;
    this.#keys = new KeyManager(test.open);
    this.#jobs = runJobs(test.env, this.#keys);
  }

  /** @param isSqlOnly Whether to draw only SQL and recoveries, so that a table goes through many changes. */
  async step(isSqlOnly: boolean): Promise<void> {
    const sql: [number, () => Promise<void>][] = [
      [25, () => this.#alone(this.#drawSql())],
      [4, () => this.#recover()],
    ];
    const all: typeof sql = [
      [40, () => this.#alone(drawDataChange(this.#draw))],
      [22, () => this.#alone(drawSchemaChange(this.#draw))],
      ...sql,
      [6, () => this.#transaction()],
      [10, () => this.#interleaved()],
      [10, () => this.#race()],
      [5, () => this.#backUpAndRestore()],
      [2, () => this.#restart()],
      [2, () => this.#move()],
      [2, () => this.#rotateKeys()],
    ];
    await this.#env.prng.pick(
      (isSqlOnly ? sql : all).flatMap(([weight, step]) => Array<typeof step>(weight).fill(step)),
    )();
    await this.#feed.catchUp(this.#test);
    const [sent, received] = [
      this.#sent.splice(0).join(),
      (await this.#listener?.take())?.join() ?? '',
    ];
    if (received !== sent)
      throw new Error(`the listener has received "${received}" instead of "${sent}"`);
  }

  close(): Promise<void> {
    this.#listener?.close();
    this.#listener = undefined;
    void this.#jobs.close();
    return this.#test.open.close();
  }

  get #draw(): Draw {
    return { prng: this.#env.prng, model: this.#model, nowMs: this.#env.clock.nowMs() };
  }

  async #outcomeOf(operation: Outcome['operation'], running: Promise<unknown>): Promise<Outcome> {
    const error = await running.then(
      () => undefined,
      (thrown: unknown) => {
        if (isThemisError(thrown) && thrown.code !== 'INTERNAL') return thrown;
        throw thrown;
      },
    );
    if (error !== undefined) await this.#untilUnstaged();
    this.history.push(`${operation.text} → ${error?.message ?? 'ok'}`);
    return { operation, error };
  }

  /** What a failed SQL transaction has staged is removed in the background, and its table is locked until then. */
  async #untilUnstaged(): Promise<void> {
    const isStaged = ({ sql, state, indexes }: CollectionInfo): boolean =>
      sql !== undefined &&
      (state !== undefined || indexes.some((index) => index.state === 'building'));
    while (this.#test.database.collections().some(isStaged)) await this.#env.timers.sleep(100);
  }

  #start(operation: Operation): Promise<Outcome> {
    return this.#outcomeOf(operation, operation.run(this.#test.database));
  }

  async #alone(operation: Operation): Promise<void> {
    const outcome = await this.#start(operation);
    if (hasCode(outcome.error, 'WRITE_CONFLICT')) throw new Error('a lone operation conflicted');
    await this.#expect([outcome]);
  }

  /** Runs writes in one transaction, and `between` before its commit. */
  #inTransaction(writes: readonly Write[], between?: () => Promise<unknown>): Promise<Outcome> {
    const isolation = this.#env.prng.pick(['serializable', 'snapshot'] as const);
    const operation = {
      text: `${isolation} transaction: ${writes.map(({ text }) => text).join('; ')}`,
      apply(model: Model): void {
        for (const write of writes) {
          write.apply(model);
          mustHold(model);
        }
      },
    };
    const running = this.#test.database.transaction(
      async (transaction) => {
        for (const write of writes) await write.run(transaction);
        await between?.();
      },
      { isolation, attemptsMax: 1 },
    );
    return this.#outcomeOf(operation, running);
  }

  async #transaction(): Promise<void> {
    await this.#expect([await this.#inTransaction([1, 2, 3].map(() => drawWrite(this.#draw)))]);
  }

  /**
   * Runs a concurrent write while a transaction is open, preferably on a table related by a foreign key.
   */
  async #interleaved(): Promise<void> {
    const { prng, model } = this.#draw;
    const pairs = [...model.tables].flatMap((parent) =>
      referencesTo(model, parent[0]).map(([name, table]) => [
        parent,
        [name, table] as typeof parent,
      ]),
    );
    const [mine, theirs] = pairs.length === 0 ? [] : prng.shuffle(prng.pick(pairs));
    const others = prng.chance(0.5)
      ? [drawWrite(this.#draw, theirs)]
      : [drawSchemaChange(this.#draw), drawWrite(this.#draw)];
    const outcomes: Outcome[] = [];
    const own = await this.#inTransaction([drawWrite(this.#draw, mine)], async () => {
      for (const other of others) outcomes.push(await this.#start(other));
    });
    await this.#expect([...outcomes, own], [own, ...outcomes]);
  }

  /** Starts a write while a schema change is running. */
  async #race(): Promise<void> {
    const [change, write] = [drawSchemaChange(this.#draw), drawWrite(this.#draw)];
    this.history.push('concurrently:');
    const both = await Promise.all([
      this.#start(change),
      this.#pause().then(() => this.#start(write)),
    ]);
    await this.#expect(both, both.toReversed());
  }

  async #pause(): Promise<void> {
    await this.#env.timers.sleep(this.#env.prng.below(12));
  }

  /** Takes a backup during a schema change. Sometimes the run continues on the restored database. */
  async #backUpAndRestore(): Promise<void> {
    const { prng } = this.#env;
    const before = this.#model;
    const changing = this.#start(drawSchemaChange(this.#draw));
    await this.#pause();
    const earlier = prng.chance(0.8) ? this.#backup : [];
    this.#backup = await this.#backUp(earlier);
    await this.#expect([await changing]);
    const options = { ...this.#options, shards: prng.pick([1, 3]) };
    this.history.push(`restore ${this.#backup.length} parts into ${options.shards} shards`);
    const restored = await restoreBackup(this.#env, this.#backup, options);
    const model = mustBeOneOf(await observe(restored), [before, this.#model]);
    if (prng.chance(0.7)) return restored.open.close();
    this.history.push('continue on the restored database');
    await this.close();
    [this.#model, this.#options, this.#backup] = [model, options, []];
    this.#feed = new FeedConsumer();
    this.#use(restored);
  }

  #drawSql(): Operation {
    const statement = drawSql(this.#draw);
    return {
      ...statement,
      run: async () => {
        this.#listener ??= await this.#sql.listen(this.#test.open, 'model');
        await this.#sql.run(this.#test.open, `SET timezone = 'Europe/Berlin'; ${statement.text}`);
        this.#sent.push(...statement.payloads!);
      },
    };
  }

  /** Takes a backup before and after some changes, and recovers to the time after one of them. */
  async #recover(): Promise<void> {
    const { prng } = this.#env;
    const stateNow = async (): Promise<PastState> => ({
      version: await this.#test.open.store.changesEnd(),
      model: this.#model,
    });
    this.#backup = await this.#backUp(this.#backup);
    const states = [await stateNow()];
    for (let n = 0; n < 3; n++) {
      this.history.push(`version ${states.at(-1)!.version}`);
      await this.#alone(
        prng.pick([drawDataChange, drawSchemaChange, () => this.#drawSql()])(this.#draw),
      );
      states.push(await stateNow());
    }
    const parts = (this.#backup = await this.#backUp(this.#backup));
    await checkRecovery(this.#env, {
      parts,
      target: this.#env.prng.pick(states),
      options: { ...this.#options, shards: prng.pick([1, 3]) },
      log: (text) => this.history.push(text),
    });
  }

  async #restart(): Promise<void> {
    this.history.push('restart');
    if (this.#env.prng.chance(0.5)) await this.#test.database.checkpoint();
    await this.close();
    this.#use(await openTestDatabase(this.#env, { ...this.#options, files: this.#test.files }));
    await this.#expect([]);
  }

  #use(test: TestDatabase): void {
    this.#test = test;
    this.#keys = new KeyManager(test.open);
    this.#jobs = runJobs(test.env, this.#keys);
  }

  /** Moves half of a ring range to another shard during a schema change. */
  async #move(): Promise<void> {
    if (this.#options.shards === 1) return;
    const { prng } = this.#env;
    const store = this.#test.open.store as Coordinator;
    const { start, end, shard: from } = prng.pick(store.shardMap.ranges);
    const move = { from, to: (from % 3) + 1, range: { start, end: (start + end) / 2n } };
    this.history.push(`move a range from shard ${move.from} to ${move.to}`);
    const changing = this.#start(drawSchemaChange(this.#draw));
    for await (const _ of store.moves.moveRange(move));
    await this.#expect([await changing]);
  }

  async #rotateKeys(): Promise<void> {
    if (this.#keys.collections().length === 0) return;
    this.history.push('rotate keys');
    await this.#keys.rotate('default');
    await this.#alone(drawWrite(this.#draw));
    await this.#env.timers.sleep(2000);
    await this.#expect([]);
  }

  /** Checks that one of the serial orders explains both the outcomes and the contents of the database. */
  async #expect(...orders: readonly Outcome[][]): Promise<void> {
    const results = orders.map((order) => order.reduce(explained, this.#model));
    const models = results.filter((result) => typeof result !== 'string');
    if (models.length === 0) throw new Error(results.join('; '));
    this.#model = mustBeOneOf(await observe(this.#test), models);
  }

  #backUp(earlier: readonly Part[]): Promise<readonly Part[]> {
    return earlier.length === 0 && this.#env.prng.chance(0.5)
      ? takeRunBackup(this.#test)
      : takeBackup(this.#test, earlier);
  }
}

/**
 * Applies an operation's outcome to the model. Returns the new model, or the reason why the outcome is
 * wrong.
 */
function explained(model: Model | string, { operation, error }: Outcome): Model | string {
  if (typeof model === 'string' || hasCode(error, 'WRITE_CONFLICT')) return model;
  const next = applied(model, (copy) => operation.apply(copy));
  if (typeof next !== 'string')
    return error === undefined ? next : `wrongly refused: ${operation.text}`;
  return error === undefined ? `accepted although ${next}: ${operation.text}` : model;
}
