// The standby, the subscriptions and the slots of a node, as its routes and metrics see them.
import { StandbyService, type StandbyDeps } from '@themisdb/backup';
import { Cancellation, hasCode, isThemisError } from '@themisdb/base';
import { partialStandbyWarning } from '@themisdb/catalog';
import {
  changeErasureRecord,
  type JobRegistry,
  type OpenDatabase,
  type StateStore,
} from '@themisdb/database';
import {
  errorFromProblem,
  themisError,
  type FollowerBody,
  type Problem,
  type ReplicationBody,
} from '@themisdb/protocol';
import { listFollowers, subscriptionJobs, type SqlEngine } from '@themisdb/sql-session';
import { msOfTimestamp, tryTimestamp } from '@themisdb/storage';
import { z } from 'zod';
import type { ServerMetrics } from '../telemetry/metrics.ts';

const sampleMs = 5000;
const silentMsMax = 60_000;
const standbyAgent = 'themisdb-standby/';
const positionEveryMs = 1000;

export const primaryResponse: z.ZodType<{
  id: string;
  source?: string | undefined;
  idle?: { token: string; timeMs: number } | undefined;
}> = z.object({
  id: z.string(),
  source: z.string().optional().meta({ description: 'The source of its backups.' }),
  idle: z
    .object({ token: z.string(), timeMs: z.int() })
    .optional()
    .meta({ description: 'After a poll that found no change: the new position.' }),
});

export class Replication {
  readonly standby: StandbyService;
  readonly #database: OpenDatabase;
  readonly #jobs: JobRegistry;
  /** Only the leader of shard 1 takes samples. */
  #sample = { followers: [] as readonly FollowerBody[], atMs: -Infinity };
  /** By standby: the monotonic time at which its position was last noted. */
  readonly #notedMs = new Map<string, number>();

  constructor(
    sql: SqlEngine,
    jobs: JobRegistry,
    stateStore: StateStore,
    { registry }: ServerMetrics,
  ) {
    const database = (this.#database = sql.database);
    const { clock } = database.env;
    this.#jobs = jobs;
    this.standby = new StandbyService({ database, stateStore, connect: connectToPrimary });
    jobs.register(this.standby, this.standby.fencing, subscriptionJobs(sql));
    jobs.onTick(async () => {
      if (clock.monotonicMs() - this.#sample.atMs < sampleMs) return;
      this.#sample.atMs = clock.monotonicMs();
      this.#sample.followers = (await this.describe()).followers;
    });
    const sampled = (): readonly FollowerBody[] =>
      clock.monotonicMs() - this.#sample.atMs < 3 * sampleMs ? this.#sample.followers : [];
    registry.gauge(
      'themis_follower_lag_seconds',
      'The largest lag of the standby, a subscription or a replication slot.',
      () => Math.max(0, ...sampled().map(({ lag_ms = 0 }) => lag_ms / 1000)),
    );
    registry.gauge(
      'themis_followers_broken',
      'Standbys and subscriptions that are stuck, and replication slots that are lost.',
      () => sampled().filter(({ state }) => state === 'stuck' || state === 'lost').length,
    );
  }

  /**
   * Records how far a standby has come, in the background, so that the receipt of an erasure can name it. That is done at its
   * first request, and while an erasure runs.
   */
  noteStandby(userAgent: string | undefined, user: string, after: string | undefined): void {
    const id = userAgent?.startsWith(standbyAgent) ? userAgent.slice(standbyAgent.length) : '';
    const name = /^[\da-f]{1,64}$/.test(id) ? id : user;
    const [lastMs, nowMs] = [this.#notedMs.get(name), this.#database.env.clock.monotonicMs()];
    if (nowMs < (lastMs ?? -Infinity) + positionEveryMs) return;
    this.#notedMs.set(name, nowMs);
    const timeMs = msOfTimestamp(tryTimestamp(after?.slice(0, 16) ?? '') ?? 0n);
    const record = async (): Promise<void> => {
      const isErasing = (await this.#jobs.list()).some(
        ({ type, state }) => type.startsWith('erasure') && state === 'running',
      );
      if (lastMs === undefined || isErasing)
        await changeErasureRecord(this.#database, ['standby_positions', name], () => timeMs);
    };
    record().catch((error: unknown) => {
      if (lastMs === undefined) this.#notedMs.delete(name);
      if (!isThemisError(error))
        this.#jobs.report('the position of a standby was not stored', error);
    });
  }

  async describe(): Promise<ReplicationBody> {
    const found = await listFollowers(this.#database);
    const { primary, position } = await this.standby.state();
    const partial = partialStandbyWarning(this.#database.store.catalog());
    if (primary !== undefined)
      found.unshift({
        kind: 'standby',
        name: primary.urls.join(),
        timeMs: position?.timeMs,
        state: position ? 'following' : 'copying',
        ...(partial !== undefined && { problem: partial }),
      });
    const jobs = found.length === 0 ? [] : await this.#jobs.list();
    const followers = found.map(({ timeMs, ...follower }): FollowerBody => {
      const problem = jobs.find(({ type, state, request }) => {
        const { name = follower.name, namespace } = Object(request) as Partial<FollowerBody>;
        return (
          type === follower.kind &&
          state === 'running' &&
          name === follower.name &&
          namespace === follower.namespace
        );
      })?.error?.message;
      return {
        ...follower,
        ...(problem !== undefined && { state: 'stuck', problem }),
        ...(timeMs !== undefined && {
          up_to: new Date(timeMs).toISOString(),
          lag_ms: Math.max(0, Math.round(this.#database.env.clock.nowMs() - timeMs)),
        }),
      };
    });
    return { role: this.standby.role, followers };
  }
}

const connectToPrimary: StandbyDeps['connect'] = ({ urls, token }, signal, ownId) => {
  const headers = {
    ...(ownId !== undefined && { 'user-agent': standbyAgent + ownId }),
    'content-type': 'application/json',
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  };
  async function* call(step: string, body: object): AsyncIterable<Uint8Array> {
    const end = new Cancellation().follow(signal);
    const waitFor = <Result>(event: Promise<Result>): Promise<Result> => {
      const timer = setTimeout(() => end.abort(new Error('no response for a minute')), silentMsMax);
      return event.finally(() => clearTimeout(timer));
    };
    const post = async (url: string): Promise<Response> =>
      await fetch(new URL(`/api/admin/primary/${step}`, url), {
        method: 'POST',
        headers,
        body: JSON.stringify(body),
        signal: end.signal,
        redirect: 'error',
      });
    try {
      const response = await waitFor(
        urls.slice(1).reduce((earlier, url) => earlier.catch(() => post(url)), post(urls[0]!)),
      );
      if (!response.ok)
        throw errorFromProblem((await waitFor(response.json())) as Problem, response.status);
      const reader = response.body!.getReader();
      for (let read; !(read = await waitFor(reader.read())).done;) yield read.value as Uint8Array;
    } catch (error) {
      signal.throwIfAborted();
      if (hasCode(error, 'UNAUTHENTICATED'))
        throw themisError('BAD_REQUEST', {
          message: `the primary at ${urls.join()} needs a valid API key; give one with themisdb standby --of … --key-file`,
        });
      if (hasCode(error, 'INVALID_FIELD') && String(error.details?.['path']) === 'after')
        throw themisError('BAD_REQUEST', {
          message: `the primary at ${urls.join()} has gone back in time, and lacks transactions that this standby has; keep them with themisdb promote --force, or give them up with themisdb standby --of … --discard-data`,
        });
      const { cause, message } = error as Error;
      throw themisError(
        isThemisError(error) && error.code === 'CHANGES_TRIMMED' ? error.code : 'BAD_REQUEST',
        {
          message: `the primary at ${urls.join()} ${isThemisError(error) ? 'has refused the request' : 'cannot be reached'}: ${(cause as Error | undefined)?.message || message}`,
        },
      );
    } finally {
      end.abort(new Error('the request has ended'));
      end.end();
    }
  }
  const json = async (step: string, body: object): Promise<z.infer<typeof primaryResponse>> => {
    let text = '';
    for await (const chunk of call(step, body))
      if ((text += Buffer.from(chunk).toString()).length > 1000) break;
    try {
      return primaryResponse.parse(JSON.parse(text));
    } catch (cause) {
      throw themisError('BAD_REQUEST', {
        message: `${urls.join()} is not a ThemisDB server`,
        cause,
      });
    }
  };
  return {
    identify: () => json('id', {}),
    poll: async (primary, after) => (await json('poll', { primary, after })).idle,
    part: (request) => call('part', request),
    demote: async (primary, successor) => void (await json('demote', { primary, successor })),
  };
};
