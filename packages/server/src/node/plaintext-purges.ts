// Once existing values have been encrypted, a job has every node purge their plaintext from its files, and names the backups that
// still hold it. The catalog asks for that until the job has ended. A node remembers nothing, and repeats its part after a restart.
import { BugBoundary } from '@themisdb/base';
import type {
  JobAttempt,
  JobOutcome,
  JobSubject,
  JobType,
  PlaintextPurge,
} from '@themisdb/database';
import type { PurgeOrder } from '../contract/node-data.ts';
import { fromAllNodes } from '../requests/node-reports.ts';
import type { Services } from '../requests/services.ts';
import { purgeDropped } from './storage/purge.ts';

const pollMs = 1000;

interface Result {
  /** The chains that began before the encryption. */
  readonly backups: readonly string[];
}

export class PlaintextPurges implements JobType<PlaintextPurge> {
  readonly name = 'purge';
  readonly whyUncancellable = 'the files would keep the plaintext of encrypted values';
  readonly #services: () => Services;
  #own: { readonly job: number; isDone: boolean } | undefined;

  constructor(services: () => Services) {
    this.#services = services;
  }

  describe({ namespace }: PlaintextPurge, result?: unknown): string {
    const work = `purge the plaintext of newly encrypted attributes of ${namespace} from all files`;
    const { backups = [] } = (result ?? {}) as Partial<Result>;
    return backups.length === 0
      ? work
      : `${work}; these backups still hold it: ${backups.join(', ')}`;
  }

  subjectsOf({ namespace }: PlaintextPurge): JobSubject[] {
    return [{ namespace }];
  }

  pending(): PlaintextPurge[] {
    return this.#services().keyChanges.pendingPurges();
  }

  async resume({ job, signal, report }: JobAttempt<PlaintextPurge>): Promise<JobOutcome> {
    const services = this.#services();
    const { env, cluster, backups, keyChanges } = services;
    const purge = {
      job: job.id,
      namespace: job.request.namespace,
      untilMs: job.created_ms + pollMs,
    };
    // An incremental backup reads the last changes from the rows that are about to go.
    await backups.flush(signal);
    for (;;) {
      const { found } = await fromAllNodes(services, 'purge', () => ({ purge }));
      const { memberIds } = cluster.nodes;
      const waiting = memberIds.filter(
        (id) => !found.some((each) => each.id === id && each.isDone),
      );
      if (waiting.length === 0) break;
      const [done, total] = [memberIds.length - waiting.length, memberIds.length];
      report({ phase: 'purging', done, total, problem: `waiting for node ${waiting.join(', ')}` });
      await env.timers.sleep(pollMs, signal);
    }
    const result: Result = { backups: await backups.chainsBefore(job.created_ms, signal) };
    await keyChanges.endPurge(job.request);
    return { result };
  }

  /** Starts this node's part of a job, unless it has. Returns whether that part is done. */
  advance(order: PurgeOrder): boolean {
    if (this.#own?.job === order.job) return this.#own.isDone;
    const { data, stopping } = this.#services();
    const own = (this.#own = { job: order.job, isDone: false as boolean });
    const purging = purgeDropped(data, order, stopping).then(
      () => (own.isDone = true),
      (error: unknown) => {
        if (!stopping.aborted) throw error;
      },
    );
    new BugBoundary(data.env, () => (this.#own = undefined)).adopt(purging);
    return false;
  }
}
