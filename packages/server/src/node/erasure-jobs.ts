// The two jobs that complete an erasure; see `erase.ts` in `@themisdb/database`. They are separate, so that a node which is down
// keeps no later person in the history. Each serves all erasures that are waiting when its attempt begins.
import { isThemisError, toHex } from '@themisdb/base';
import { erasuresCollection } from '@themisdb/catalog';
import {
  changeErasureRecord,
  erasuresInState,
  readErasureRecords,
  stampOfErasures,
  summaryOfErasure,
  timeOfErasure,
  type Erasure,
  type JobAttempt,
  type JobType,
} from '@themisdb/database';
import { systemNamespace, type ErasureFollower } from '@themisdb/protocol';
import { listFollowers } from '@themisdb/sql-session';
import { fromAllNodes } from '../requests/node-reports.ts';
import type { Services } from '../requests/services.ts';
import { issueReceipt } from './erasure-receipts.ts';
import { purgeAllNodes } from './node-purges.ts';

const pollMs = 1000;
/** A look for new erasures asks every shard, so a large cluster looks less often. */
const lookMsPerShard = 50;
/** A connected subscriber gets this long to confirm the removal. The purge then takes the events that it still needs. */
const subscriberGraceMs = 60_000;

type Attempt = JobAttempt<null>;
type Stage = 'erasing' | 'purging';
type FeedReader = readonly [namespace: string, user: string];

export class ErasureJobs {
  readonly types: readonly JobType<null>[] = [
    this.#typeOf('erasure', 'erasing', 'remove erased people from the history'),
    this.#typeOf('erasure-purge', 'purging', 'purge erased people from all files'),
  ];
  readonly #services: () => Services;
  /** The stages that have work. A job ends its stage only after it has found none. */
  readonly #due = new Set<Stage>();
  /** The stamp of the erasures when all were last found complete. */
  #seen = '';
  #nextLookMs = 0;

  constructor(services: () => Services) {
    this.#services = services;
  }

  /** Looks for unfinished erasures. The leader of shard 1 calls this periodically. */
  async watch(): Promise<void> {
    const { database, data, env } = this.#services();
    if (database.store.catalog().find(systemNamespace, erasuresCollection) === undefined) return;
    if (env.clock.monotonicMs() < this.#nextLookMs) return;
    this.#nextLookMs = env.clock.monotonicMs() + lookMsPerShard * data.shardCount;
    const stamp = await stampOfErasures(database);
    if (stamp === this.#seen) return;
    const stages = new Set<Stage>();
    for (const stage of ['erasing', 'purging'] as const)
      if ((await erasuresInState(database, stage)).length > 0) stages.add(stage);
    for (const stage of stages) this.#due.add(stage);
    if (stages.size === 0) this.#seen = stamp;
  }

  #typeOf(name: string, stage: Stage, description: string): JobType<null> {
    return {
      name,
      whyUncancellable: 'the data of an erased person would stay',
      describe: () => description,
      pending: () => (this.#due.has(stage) ? [null] : []),
      resume: async (attempt) => {
        const erasures = await erasuresInState(this.#services().database, stage);
        if (erasures.length > 0)
          await (stage === 'erasing'
            ? this.#eraseHistory(erasures, attempt)
            : this.#purge(erasures, attempt));
        this.#due.delete(stage);
      },
    };
  }

  async #eraseHistory(erasures: readonly Erasure[], attempt: Attempt): Promise<void> {
    const services = this.#services();
    const { backups, database } = services;
    // A target that is down delays only the receipt.
    const listing = backups.listErasures(erasures, attempt.signal).catch((error: unknown) => {
      if (!isThemisError(error)) services.jobs.report('erasures could not be listed', error);
    });
    await this.#onAllNodes('history', erasures, attempt);
    await fromAllNodes(services, 'afterErasure');
    for (const { id } of erasures)
      await changeErasureRecord(database, ['erasure_receipts', id], (stored) => stored ?? null);
    await listing;
  }

  async #purge(erasures: readonly Erasure[], attempt: Attempt): Promise<void> {
    const services = this.#services();
    const { env, database, backups, jobs } = services;
    const { signal } = attempt;
    const lastMs = timeOfErasure(erasures.at(-1)!);
    await this.#waitWhile(attempt, 'a restore', async () =>
      (await jobs.list()).some(
        ({ type, state, created_ms }) =>
          type === 'restore' && state === 'running' && created_ms <= lastMs + pollMs,
      ),
    );
    await this.#waitWhile(
      attempt,
      'subscribers',
      async () =>
        env.clock.nowMs() < lastMs + subscriberGraceMs &&
        (await listFollowers(database)).some(
          ({ kind, state, namespace, timeMs = 0 }) =>
            kind === 'slot' &&
            state === 'following' &&
            erasures.some((each) => each.namespace === namespace && timeMs < timeOfErasure(each)),
        ),
    );
    const nodes = await this.#onAllNodes('files', erasures, attempt);
    let feedReaders: readonly FeedReader[] = [];
    await this.#waitWhile(attempt, 'all processes to empty their caches', async () => {
      const { found, unreachable } = await fromAllNodes(services, 'afterErasure');
      feedReaders = found.flat();
      return unreachable.length > 0;
    });
    await backups.listErasures(erasures, signal);
    for (const erasure of erasures)
      await issueReceipt(database, {
        ...summaryOfErasure(erasure),
        completed_at: new Date(env.clock.nowMs()).toISOString(),
        nodes,
        backups: await backups.holdersOf(erasure, signal),
        followers: await this.#followersOf(erasure, feedReaders),
      });
  }

  /** It starts over if a range has moved, which may have gone from a shard that was not yet purged to one that was. */
  async #onAllNodes(
    kind: 'history' | 'files',
    erasures: readonly Erasure[],
    attempt: Attempt,
  ): Promise<readonly number[]> {
    const services = this.#services();
    const { env, data } = services;
    const mapVersion = async (): Promise<number> => {
      await data.coordinator.refreshMap();
      return data.shardMap.version;
    };
    for (;;) {
      const version = await mapVersion();
      const order = {
        id: toHex(env.random.bytes(8)),
        kind,
        erasures: erasures.map(({ id }) => id),
      };
      const nodes = await purgeAllNodes(services, order, attempt);
      if ((await mapVersion()) === version) return nodes;
    }
  }

  async #waitWhile(
    { signal, report }: Attempt,
    awaited: string,
    isBusy: () => Promise<boolean>,
  ): Promise<void> {
    while (await isBusy()) {
      report({ phase: 'waiting', done: 0, problem: `waiting for ${awaited}` });
      await this.#services().env.timers.sleep(pollMs, signal);
    }
  }

  async #followersOf(
    erasure: Erasure,
    feedReaders: readonly FeedReader[],
  ): Promise<ErasureFollower[]> {
    const { database } = this.#services();
    const lags = (timeMs = 0): boolean => timeMs < timeOfErasure(erasure);
    const feeds = new Set(
      feedReaders.flatMap(([namespace, user]) => (namespace === erasure.namespace ? user : [])),
    );
    const slots = (await listFollowers(database)).filter(
      ({ kind, namespace }) => kind === 'slot' && namespace === erasure.namespace,
    );
    const standbys = await readErasureRecords(database, 'standby_positions');
    return [
      ...Array.from(feeds, (name) => ({ kind: 'feed', name }) as const),
      ...slots.map(
        ({ name, timeMs }) => ({ kind: 'slot', name, is_lagging: lags(timeMs) }) as const,
      ),
      ...standbys.map(
        ({ key, value }) => ({ kind: 'standby', name: key, is_lagging: lags(value) }) as const,
      ),
    ];
  }
}
