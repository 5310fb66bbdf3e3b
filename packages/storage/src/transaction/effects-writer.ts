import { assert, emptyBytes } from '@themisdb/base';
import type { Timestamp } from '../contract/transaction.ts';
import { answerPlace, encodeAnswer } from '../changes/answers.ts';
import { encodeChanges, type ChangeRecord } from '../changes/change-codec.ts';
import type { StoreContext } from '../context.ts';
import { makeTombstone } from '../envelope.ts';
import { keyText, metaName, ownerBytes } from '../keys.ts';
import type { CommandWriter } from '../log/command.ts';
import { encodeCount } from '../log/counters.ts';
import type { CommittedRecord } from '../record.ts';
import { timestampOfMs } from '../timestamp.ts';
import type { Written } from './recent-writes.ts';
import type { Effects } from './validation.ts';

export interface CommitStamps {
  /** When the command is formed. */
  readonly timestamp: Timestamp;
  /** The version of what it writes: the same, except where another shard decided the transaction. */
  readonly version: Timestamp;
}

/** Writes what a transaction changed into a command, and brings memory up to it. */
export class EffectsWriter {
  readonly #context: StoreContext;
  readonly #effects: Effects;

  constructor(context: StoreContext, effects: Effects) {
    this.#context = context;
    this.#effects = effects;
  }

  /** `undo` takes back what changed in memory, if the command does not reach the log. */
  write(
    command: CommandWriter,
    at: CommitStamps,
  ): { readonly written: readonly Written[]; readonly undo: () => void } {
    const written: Written[] = [];
    this.#records(command, at, written);
    this.#entries(command, written);
    this.#effects.points?.write(command, at.version, written);
    return { written, undo: this.writeKept(command, at, written) };
  }

  /** Answers and counts, which bulk writes have as well. */
  writeKept(command: CommandWriter, at: CommitStamps, written: Written[]): () => void {
    this.#answers(command, at.version, written);
    return this.#counts(command);
  }

  /** Call this once the effect is visible. */
  applied(): void {
    const { statistics } = this.#context;
    this.#effects.overlay.entries.forEach(({ index, key, value, existed, isClaim }) => {
      if (isClaim) return;
      const change = (value === undefined ? 0 : 1) - (existed ? 1 : 0);
      statistics.note(index.id, key, index.unique, change);
    });
    this.#effects.points?.applied(this.#context.sealer);
  }

  #records(command: CommandWriter, at: CommitStamps, written: Written[]): void {
    const { version } = at;
    const changes: ChangeRecord[] = [];
    const { presence, pages } = this.#context;
    this.#effects.overlay.records.forEach((pending) => {
      const { key, committed } = pending;
      const { body, collection, uuid } = pending.parts;
      if (committed === undefined && body === undefined) return;
      written.push(pending);
      pages.invalidate(collection.id, key);
      if (committed === undefined) presence.add(key);
      if (body === undefined) command.delete(key);
      else command.putRecord(key, body, version);
      if (committed !== undefined) this.#history(command, committed, body, version);
      const operation =
        committed === undefined ? 'insert' : body === undefined ? 'remove' : 'update';
      const previousVersion = committed?.version;
      changes.push({ operation, collectionId: collection.id, uuid, previousVersion });
    });
    if (changes.length === 0) return;
    const extras = at.version === at.timestamp ? undefined : { version };
    command.changes(encodeChanges(at.timestamp, changes, extras));
  }

  #history(
    command: CommandWriter,
    committed: CommittedRecord,
    body: Uint8Array | undefined,
    version: Timestamp,
  ): void {
    const { keys } = this.#context;
    const { recordKey } = committed;
    command.put(keys.history(recordKey, committed.version), committed.envelope);
    if (body === undefined) command.put(keys.history(recordKey, version), makeTombstone(version));
  }

  #entries(command: CommandWriter, written: Written[]): void {
    const { presence } = this.#context;
    this.#effects.overlay.entries.forEach((pending) => {
      const { key, value, existed, isClaim } = pending;
      if (isClaim && value !== undefined) {
        assert(value.length === ownerBytes, 'a claim holds token and uuid');
        presence.add(key);
      }
      if (value !== undefined) command.put(key, value);
      else if (existed) command.delete(key);
      else return;
      written.push(pending);
    });
  }

  #answers(command: CommandWriter, version: Timestamp, written: Written[]): void {
    const { keys, retention } = this.#context;
    for (const [key, answer] of this.#effects.answers) {
      const place = answerPlace(key);
      const expires = version + timestampOfMs(retention.answersMs);
      const at = keys.answer(place);
      command.put(at, encodeAnswer({ ...answer, timestamp: version, expires }));
      command.put(keys.answerExpiry(expires, place), emptyBytes);
      written.push({ text: keyText(at) });
    }
  }

  #counts(command: CommandWriter): () => void {
    const { counters, keys } = this.#context;
    const previous = new Map<number, number>();
    for (const [id, change] of this.#effects.counts) {
      if (change === 0) continue;
      previous.set(id, counters.get(id));
      counters.set(id, counters.get(id) + change);
      command.put(keys.meta(metaName.count, id), encodeCount(counters.get(id)));
    }
    return () => {
      for (const [id, count] of previous) counters.set(id, count);
    };
  }
}
