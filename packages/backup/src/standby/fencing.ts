import { isThemisError } from '@themisdb/base';
import type { JobAttempt, JobType, OpenDatabase } from '@themisdb/database';
import { systemNamespace } from '@themisdb/protocol';
import { runSchemaChange, runTransaction } from '@themisdb/storage';
import { fencingCollection } from '../snapshot/backup.ts';
import { readState, type StandbyState } from './state.ts';

const retryMs = 500;

type Demote = (primary: StandbyState['primary'], signal: AbortSignal) => Promise<void>;

/** After a forced promotion, makes the old primary read-only as soon as it can be reached. */
export class FencingJob implements JobType<number> {
  readonly name = 'fence';
  readonly #database: OpenDatabase;
  readonly #demote: Demote;

  constructor(database: OpenDatabase, demote: Demote) {
    this.#database = database;
    this.#demote = demote;
  }

  describe(): string {
    return 'make the old primary read-only when it returns';
  }

  pending(): number[] {
    const own = this.#database.store.catalog().find(systemNamespace, fencingCollection);
    return own === undefined ? [] : [own.id];
  }

  async resume({ job: { request }, signal, report }: JobAttempt<number>): Promise<void> {
    const { store, env } = this.#database;
    for (; this.pending().includes(request); await env.timers.sleep(retryMs, signal)) {
      const { result: primary } = await runTransaction(store, { readOnly: true }, (transaction) =>
        readState(transaction, 'primary', fencingCollection),
      );
      try {
        await this.#demote(primary!, signal);
        return await this.cleanUp(request);
      } catch (error) {
        if (!isThemisError(error)) throw error;
        report({ phase: 'waiting', done: 0, problem: error.message });
      }
    }
  }

  cleanUp(id: number): Promise<void> {
    return runSchemaChange(
      this.#database,
      { isReplay: true, signal: this.#database.closing },
      async (schema) => {
        const own = schema.catalog().byId(id);
        if (own !== undefined) await schema.dropCollection(own);
      },
    );
  }
}
