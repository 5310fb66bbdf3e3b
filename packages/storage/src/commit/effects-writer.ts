import { systemNamespace } from '@themisdb/protocol';
import { assert, emptyBytes, noItems } from '@themisdb/base';
import { idempotencySuffix, encodeIdempotencyRecord } from '../changes/idempotency-records.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { encodeChanges, type ChangeRecord } from '../format/change-codec.ts';
import type { CommandWriter } from '../format/command.ts';
import { encodeCount } from '../format/counters.ts';
import { encodeRemovedKey } from '../format/entity-key.ts';
import {
  envelopeBytes,
  isStaged,
  makeTombstone,
  timestampOf,
  writeEnvelope,
} from '../format/envelope.ts';
import { keyText, metaName, ownerBytes, space, type KeySpace } from '../format/keys.ts';
import { timestampOfMs } from '../format/timestamp.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { ShardContext } from './context.ts';
import type { Effects } from './validation.ts';
import { periodOfKey } from '../format/timed-keys.ts';
import { loadRecordOf } from '../format/loaded-changes.ts';
import { tombstonesSpace, type StagedShare } from '../contract/staging.ts';
import { type PendingRecord, bufferedEvents } from './write-buffer.ts';

export interface CommitTimestamps {
  /** The timestamp of the command. */
  readonly timestamp: Timestamp;
  /**
   * The version of its writes. It differs from `timestamp` if another shard was the transaction's
   * primary.
   */
  readonly version: Timestamp;
}

/** Encodes a transaction's writes into a command, and updates the shard's in-memory state. */
export class EffectsWriter {
  readonly #context: ShardContext;
  readonly #effects: Effects;

  constructor(context: ShardContext, effects: Effects) {
    this.#context = context;
    this.#effects = effects;
  }

  /**
   * The returned `undo` reverts the changes to memory if the command does not reach the log.
   * @param earlier The changes of a schema step in the same command.
   */
  write(
    command: CommandWriter,
    at: CommitTimestamps,
    earlier: readonly ChangeRecord[] = [],
  ): { readonly written: readonly Written[]; readonly undo: () => void } {
    const written: Written[] = [];
    const changes = [...earlier];
    for (const share of this.#effects.staged ?? []) this.#link(command, share, at.version, changes);
    this.#records(command, at, written, changes);
    this.#entries(command, written);
    this.#effects.points?.write(command, at.version, written);
    this.#idempotencyRecords(command, at.version, written);
    return { written, undo: this.#counts(command) };
  }

  /** Call this once the effect is visible. */
  applied(): void {
    const { statistics } = this.#context;
    this.#effects.writeBuffer.entries.forEach(({ index, key, value, existed, isPlaced }) => {
      if (isPlaced) return;
      const change = (value === undefined ? 0 : 1) - (existed ? 1 : 0);
      statistics.note(index.id, key, index.unique, change);
    });
    this.#effects.points?.applied(this.#context.sealer);
  }

  #records(
    command: CommandWriter,
    at: CommitTimestamps,
    written: Written[],
    changes: ChangeRecord[],
  ): void {
    const { version } = at;
    const { keyFilters, columns, statistics } = this.#context;
    this.#effects.writeBuffer.records.forEach((pending) => {
      const { key, committed } = pending;
      const { body, collection } = pending.parts;
      if (committed === undefined && body === undefined) return;
      written.push(pending);
      if (collection.namespace === systemNamespace) command.isUrgent = true;
      columns.invalidate(collection.id, key);
      if (committed === undefined) keyFilters.add(key);
      else statistics.noteReplaced(collection.id);
      if (body === undefined) command.delete(key);
      else command.putRecord(key, body, version);
      const change = changeOf(pending, this.#context.keys, version, command);
      if (change !== undefined) changes.push(change);
    });
    this.#effects.points?.logTo(changes);
    for (const { record } of bufferedEvents(this.#effects.writeBuffer)) changes.push(record);
    for (const record of this.#effects.events ?? noItems) changes.push(record);
    if (changes.length === 0) return;
    const extras = at.version === at.timestamp ? undefined : { version };
    command.changes(encodeChanges(at.timestamp, changes, extras));
  }

  #link(
    command: CommandWriter,
    share: StagedShare,
    version: Timestamp,
    changes: ChangeRecord[],
  ): void {
    const { keys } = this.#context;
    const envelope = new Uint8Array(envelopeBytes);
    writeEnvelope(envelope, 0, version);
    for (const { space: of, owner, sketch } of share.parts) {
      const from = keys.staged(share.id, keys.owned(of, owner));
      const region =
        of === space.loaded
          ? keys.loaded(version, share.id)
          : keys.owned(of === tombstonesSpace ? space.history : of, owner);
      command.write({
        type: 'link',
        region,
        from,
        header:
          of === space.record
            ? envelope
            : of === tombstonesSpace
              ? makeTombstone(version)
              : undefined,
      });
      if (sketch !== undefined) addStatistics(command, keys, owner, sketch);
    }
    command.deletePrefix(keys.staged(share.id));
    if (share.changes > 0) changes.push(loadRecordOf(share));
  }

  #entries(command: CommandWriter, written: Written[]): void {
    const { keyFilters } = this.#context;
    this.#effects.writeBuffer.entries.forEach((pending) => {
      const { key, value, existed, isClaim } = pending;
      if (isClaim && value !== undefined) {
        assert(value.length === ownerBytes, 'a claim holds token and uuid');
        keyFilters.add(key);
      }
      if (value !== undefined) command.put(key, value);
      else if (existed) command.delete(key);
      else return;
      written.push(pending);
    });
  }

  #idempotencyRecords(command: CommandWriter, version: Timestamp, written: Written[]): void {
    const { keys, retention, keyFilters } = this.#context;
    for (const [key, { fingerprint, body }] of this.#effects.idempotencyRecords) {
      const suffix = idempotencySuffix(key);
      const expires = version + timestampOfMs(retention.idempotencyMs);
      const at = keys.idempotencyRecord(suffix);
      command.put(at, encodeIdempotencyRecord({ fingerprint, body, timestamp: version, expires }));
      if (periodOfKey(at) !== undefined) keyFilters.add(at);
      else command.put(keys.idempotencyExpiry(expires, suffix), emptyBytes);
      written.push({ text: keyText(at) });
    }
  }

  #counts(command: CommandWriter): () => void {
    const { counters, keys } = this.#context;
    const { counts } = this.#effects;
    const previous = new Map<number, number>();
    counts.forEach((change, id) => {
      if (change === 0) return;
      previous.set(id, counters.get(id));
      counters.set(id, counters.get(id) + change);
      command.put(keys.meta(metaName.count, id), encodeCount(counters.get(id)));
    });
    return () => previous.forEach((count, id) => counters.set(id, count));
  }
}

/** Passes the statistics of linked index entries to all replicas. */
export function addStatistics(
  command: CommandWriter,
  keys: KeySpace,
  index: number,
  sketch: Uint8Array,
): void {
  command.put(keys.meta(metaName.linkedStatistics, index), sketch);
  command.delete(keys.meta(metaName.linkedStatistics, index));
}

/** The new version of a record, with the one that it replaces. */
export interface RecordWrite extends Pick<PendingRecord, 'key' | 'committed'> {
  readonly parts: Pick<PendingRecord['parts'], 'body' | 'collection' | 'uuid'>;
}

/**
 * Puts the history of a written record, and returns its change. If the transaction has staged an earlier write of the
 * record, that has kept the old version already, and its change also stands for an update.
 */
export function changeOf(
  { key, committed, parts: { body, collection, uuid } }: RecordWrite,
  keys: KeySpace,
  version: Timestamp,
  history: Pick<CommandWriter, 'put'>,
): ChangeRecord | undefined {
  const replaced = committed && timestampOf(committed.envelope);
  const previousVersion = replaced === 0n ? undefined : replaced;
  if (committed !== undefined) {
    if (!isStaged(committed.envelope))
      history.put(keys.history(key, committed.version), committed.envelope);
    else if (body !== undefined) return undefined;
  }
  if (body === undefined && previousVersion !== undefined)
    history.put(keys.tombstone(key, previousVersion), makeTombstone(version));
  const operation = committed === undefined ? 'insert' : body === undefined ? 'remove' : 'update';
  const detail = body === undefined ? encodeRemovedKey(collection, committed!) : undefined;
  return { operation, collectionId: collection.id, uuid, previousVersion, detail };
}
