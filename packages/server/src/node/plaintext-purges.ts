// Once existing values have been encrypted, a job has every node purge their plaintext from its files, and names the backups that
// still hold it. The catalog asks for that until the job has ended.
import type {
  JobAttempt,
  JobOutcome,
  JobSubject,
  JobType,
  PlaintextPurge,
} from '@themisdb/database';
import type { Services } from '../requests/services.ts';
import { purgeAllNodes } from './node-purges.ts';

/** The clocks of the nodes can differ by this much. */
const marginMs = 1000;

interface Result {
  /** The chains that began before the encryption. */
  readonly backups: readonly string[];
}

export class PlaintextPurges implements JobType<PlaintextPurge> {
  readonly name = 'purge';
  readonly whyUncancellable = 'the files would keep the plaintext of encrypted values';
  readonly #services: () => Services;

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

  async resume(attempt: JobAttempt<PlaintextPurge>): Promise<JobOutcome> {
    const { job, signal } = attempt;
    const services = this.#services();
    const { backups, keyChanges } = services;
    const purge = {
      id: String(job.id),
      kind: 'dropped' as const,
      namespace: job.request.namespace,
      untilMs: job.created_ms + marginMs,
    };
    // An incremental backup reads the last changes from the rows that are about to go.
    await backups.flush(signal);
    await purgeAllNodes(services, purge, attempt);
    const result: Result = { backups: await backups.chainsBefore(job.created_ms, signal) };
    await keyChanges.endPurge(job.request);
    return { result };
  }
}
