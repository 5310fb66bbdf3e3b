import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Wal, WalRecord } from '@themisdb/wal';
import type {
  CommandLog,
  LogEntry,
  Pace,
  Proposed,
  StateMachine,
} from '../contract/command-log.ts';
import { entryDataOf, entryRecordKind } from '../log/wal-records.ts';

const term = 1;
const replayBytes: number = 8 * 1024 * 1024;
const retryMs = 200;
/** The maximum size of one WAL append. A very large command takes several. */
const appendRecordsBytes: number = 128 * 1024 * 1024;

/**
 * An unreplicated log, in which an entry is committed once it is durable locally. It exists for tests of
 * packages below `replication`. A server always uses the replicated log.
 */
export class LocalLog implements CommandLog {
  readonly #env: Env;
  readonly #wal: Wal;
  readonly #group: number;
  readonly #machine: StateMachine;
  readonly #unwritten: (LogEntry & { readonly data: Uint8Array })[][] = [];
  #committed: LogEntry[] = [];
  #applying: Promise<void> | undefined;
  #appending: Promise<void> = Promise.resolve();
  nextIndex: number;

  private constructor(env: Env, wal: Wal, group: number, machine: StateMachine) {
    this.#env = env;
    this.#wal = wal;
    this.#group = group;
    this.#machine = machine;
    this.nextIndex = machine.applied.index + 1;
  }

  /** Replays the log from the applied index, then starts accepting commits. @throws LOG_CORRUPT */
  static async start(env: Env, wal: Wal, group: number, machine: StateMachine): Promise<LocalLog> {
    const from = machine.applied.index;
    checkBounds(wal, group, from);
    const log = new LocalLog(env, wal, group, machine);
    machine.attach(log);
    await log.#replay(from + 1);
    log.nextIndex = Math.max(wal.bounds(group)?.last ?? 0, machine.applied.index) + 1;
    const replayed = machine.applied.index - from;
    if (replayed > 0) env.log.write('info', 'replayed the log', { group, records: replayed });
    await machine.lead(term);
    return log;
  }

  propose(datas: readonly Uint8Array[]): Proposed {
    const entries = datas.map((data) => ({ index: this.nextIndex++, term, data }));
    if (this.#unwritten.push(entries) === 1)
      this.#appending = this.#appending.then(() => this.#append(this.#unwritten.splice(0).flat()));
    return { type: 'taken', term };
  }

  schedule(propose: () => void, pace: Pace): void {
    void (pace === 'eager' ? Promise.resolve() : this.#appending).then(propose);
  }

  reserve(bytes: number): Promise<void> | undefined {
    return this.#wal.reserve(bytes);
  }

  /** Does nothing, because the store itself reports its failure on every later call. */
  failed(): void {}

  release(index: number): Promise<void> {
    return this.#wal.truncateBefore(this.#group, index + 1);
  }

  async #replay(fromIndex: number): Promise<void> {
    let entries: LogEntry[] = [];
    let bytes = 0;
    for await (const records of this.#wal.replay(this.#group, fromIndex)) {
      for (const record of records) {
        entries.push({ index: record.index, term: record.term, data: entryDataOf(record) });
        bytes += record.payload.length;
      }
      if (bytes < replayBytes) continue;
      await this.#machine.apply(entries);
      [entries, bytes] = [[], 0];
    }
    if (entries.length > 0) await this.#machine.apply(entries);
  }

  async #append(entries: readonly (LogEntry & { readonly data: Uint8Array })[]): Promise<void> {
    const group = this.#group;
    const records = entries.map(({ index, data }): WalRecord => {
      return { group, index, term, kind: entryRecordKind, payload: data };
    });
    try {
      for (const part of portions(records)) await this.#appendPortion(part);
    } catch (error) {
      this.#machine.fail(error);
      return;
    }
    for (const entry of entries) this.#committed.push(entry);
    this.#applying ??= this.#applyAll();
  }

  /** Retries if the disk fills up despite the reservation, because accepted entries cannot be withdrawn. */
  async #appendPortion(records: readonly WalRecord[]): Promise<void> {
    for (;;) {
      try {
        return await this.#wal.append(records);
      } catch (error) {
        if (!hasCode(error, 'DISK_FULL')) throw error;
        await this.#env.timers.sleep(retryMs);
      }
    }
  }

  async #applyAll(): Promise<void> {
    while (this.#committed.length > 0) {
      const entries = this.#committed;
      this.#committed = [];
      try {
        await this.#machine.apply(entries);
      } catch (error) {
        // The store has stopped and has already rejected all waiting commits.
        if (!hasCode(error, 'STORE_FAILED', 'SHUTTING_DOWN')) throw error;
      }
    }
    this.#applying = undefined;
  }
}

/** Checks that the log contains the engine's applied position, with no gap after it. */
function checkBounds(wal: Wal, group: number, index: number): void {
  const bounds = wal.bounds(group);
  if (bounds === undefined || (bounds.first <= index + 1 && bounds.last >= index)) return;
  throw themisError('LOG_CORRUPT', {
    message: `the engine has applied the log up to index ${index}, but the log holds ${bounds.first} to ${bounds.last}: they do not belong together`,
    details: { applied: index, first: bounds.first, last: bounds.last },
  });
}

function* portions(records: readonly WalRecord[]): Iterable<readonly WalRecord[]> {
  let start = 0;
  let bytes = 0;
  for (const [i, { payload }] of records.entries()) {
    if (i > start && bytes + payload.length > appendRecordsBytes) {
      yield records.slice(start, i);
      start = i;
      bytes = 0;
    }
    bytes += payload.length;
  }
  yield records.slice(start);
}
