import { Quota, type Env, type TimerHandle, type Value, type Lease, Account } from '@themisdb/base';
import { themisError, accountKinds } from '@themisdb/protocol';
import type { QueryRun } from '@themisdb/query';
import type { MayTakeOver } from '../access/may-take-over.ts';
import { holderOf, takeSlot, type Owner } from '../access/principal.ts';

export interface CursorsOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly openMax: number;
  /** The working memory, to which the input of an open cursor's query is charged. */
  readonly memory: Quota;
  readonly idleMs: number;
  readonly mayTakeOver: MayTakeOver;
  readonly makeId: () => string;
  /** Called when closing an idle cursor fails, because no request exists to receive the error. */
  readonly onFailure: (error: unknown) => void;
}

/** One page of a query's results. `cursor` is set while there are more. */
export interface Page {
  readonly run: QueryRun;
  readonly rows: readonly Value[];
  readonly cursor: string | undefined;
}

interface Cursor {
  readonly id: string;
  readonly owner: Owner;
  readonly leases: readonly Lease[];
  readonly run: QueryRun;
  readonly batches: AsyncIterator<Value[]>;
  /** The next page, read ahead so that the last page can be marked as the last. */
  next: Value[];
  isBusy: boolean;
  timer: TimerHandle | undefined;
}

const fewerCursors = 'read or close some, or stream with Accept: application/x-ndjson';

/**
 * Query results that stay on the server between requests. Each cursor holds its query's snapshot, so
 * their number is limited and idle ones are closed. One page is read ahead.
 */
export class Cursors {
  readonly #options: CursorsOptions;
  readonly #open = new Map<string, Cursor>();
  readonly #slots: Quota;

  constructor(options: CursorsOptions) {
    this.#slots = new Quota(options.openMax);
    this.#options = options;
  }

  get count(): number {
    return this.#open.size;
  }

  /**
   * Returns the first page of a run. The run is closed if there are no more pages, or on failure.
   *
   * @param inputBytes The memory of the query's text and parameters, which an open cursor retains.
   */
  async start(
    run: QueryRun,
    { namespace, principal, callId }: Owner,
    inputBytes = 0,
  ): Promise<Page> {
    try {
      const batches = run.batches();
      const first = await batches.next();
      // A run whose batches have ended has closed itself.
      if (first.done === true) return { run, rows: [], cursor: undefined };
      const second = await batches.next();
      if (second.done === true) return { run, rows: first.value, cursor: undefined };
      let slot: Lease;
      try {
        slot = takeSlot(this.#slots, principal, 'cursors', fewerCursors);
      } catch (error) {
        if (run.commitTimestamp === undefined) throw error;
        // The query has already committed its writes, so it must not fail now for lack of a cursor. Its
        // results are in memory anyway, and are returned as one page.
        return await lastPage(run, first.value.concat(second.value, await rest(batches)));
      }
      const input = new Account(this.#options.memory, accountKinds.parameters, holderOf(principal));
      input.add(inputBytes);
      const cursor: Cursor = {
        id: this.#options.makeId(),
        owner: { namespace, principal, callId },
        leases: [slot, input],
        run,
        batches,
        next: second.value,
        isBusy: false,
        timer: undefined,
      };
      this.#open.set(cursor.id, cursor);
      this.#startIdleTimer(cursor);
      return { run, rows: first.value, cursor: cursor.id };
    } catch (error) {
      await run.close();
      throw error;
    }
  }

  /**
   * Returns the next page. Aborting the signal kills the query.
   *
   * @throws CURSOR_NOT_FOUND, or CURSOR_BUSY while another request is reading the cursor.
   */
  async next(id: string, owner: Owner, signal: AbortSignal): Promise<Page> {
    const cursor = this.#find(id, owner);
    if (cursor.isBusy) {
      throw themisError('CURSOR_BUSY', {
        message: `another request is reading cursor ${id}`,
        retryAfterMs: 10,
      });
    }
    cursor.isBusy = true;
    cursor.timer?.cancel();
    const rows = cursor.next;
    const kill = (): void => cursor.run.kill();
    signal.addEventListener('abort', kill);
    try {
      const following = await cursor.batches.next();
      // Another request closed the cursor in the meantime.
      if (this.#open.get(id) !== cursor) throw this.#notFound(id);
      if (following.done === true) {
        await this.#close(cursor);
        return { run: cursor.run, rows, cursor: undefined };
      }
      cursor.next = following.value;
    } catch (error) {
      await this.#close(cursor);
      throw error;
    } finally {
      signal.removeEventListener('abort', kill);
    }
    cursor.isBusy = false;
    this.#startIdleTimer(cursor);
    return { run: cursor.run, rows, cursor: id };
  }

  async close(id: string, owner: Owner): Promise<void> {
    await this.#close(this.#find(id, owner));
  }

  async closeAll(): Promise<void> {
    for (const cursor of this.#open.values()) await this.#close(cursor);
  }

  /** Closes the cursors whose owner matches. */
  async closeOf(matches: (owner: Owner) => boolean): Promise<void> {
    for (const cursor of this.#open.values()) {
      if (matches(cursor.owner)) await this.#close(cursor);
    }
  }

  #find(id: string, owner: Owner): Cursor {
    const cursor = this.#open.get(id);
    // Report another principal's cursor as missing, so that its existence is not revealed.
    if (cursor !== undefined && this.#options.mayTakeOver(cursor.owner, owner)) return cursor;
    throw this.#notFound(id);
  }

  #notFound(id: string): Error {
    return themisError('CURSOR_NOT_FOUND', {
      message: `there is no cursor ${JSON.stringify(id.slice(0, 100))}: it was read to the end, closed, idle for ${this.#options.idleMs} ms, or never existed`,
    });
  }

  #startIdleTimer(cursor: Cursor): void {
    const { env, idleMs, onFailure } = this.#options;
    cursor.timer = env.timers.after(idleMs, () => {
      if (!cursor.isBusy) this.#close(cursor).catch(onFailure);
    });
  }

  async #close(cursor: Cursor): Promise<void> {
    this.#open.delete(cursor.id);
    for (const lease of cursor.leases) lease.close();
    cursor.timer?.cancel();
    await cursor.run.close();
  }
}

async function rest(batches: AsyncIterator<Value[]>): Promise<Value[]> {
  const rows: Value[] = [];
  for (;;) {
    const next = await batches.next();
    if (next.done === true) return rows;
    for (const row of next.value) rows.push(row);
  }
}

async function lastPage(run: QueryRun, rows: readonly Value[]): Promise<Page> {
  await run.close();
  return { run, rows, cursor: undefined };
}
