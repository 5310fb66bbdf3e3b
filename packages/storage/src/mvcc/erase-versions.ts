// Takes the rows of an erased person out of the history, and out of the records that dropped collections have left.
//
// A version is replaced by a tombstone of the same time. If it were deleted, a historical read would find its predecessor, and
// the change feed could not tell it from one that has expired. The garbage collector deletes the tombstone in its stead.
// The work is idempotent, and is repeated until a pass finds nothing.
import { concatBytes, objectFrom, TimeSlice, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { KvEntry } from '@themisdb/kv';
import type { Eraser } from '../contract/eraser.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeBody } from '../format/codec/row-codec.ts';
import { CommandWriter } from '../format/command.ts';
import { encodeCount } from '../format/counters.ts';
import { envelopeBytes, isTombstone, makeTombstone, timestampOf } from '../format/envelope.ts';
import { isRecordKey, keyText, metaName, rangeOf, space } from '../format/keys.ts';
import { CommittedRecord } from '../format/record.ts';
import type { BuiltCommand, ShardState } from './shard-state.ts';

export interface EraseVersionsDeps {
  readonly context: ShardState;
  readonly eraser: Eraser;
  readonly encode: (collection: CollectionInfo, document: ValueObject, key: string) => Uint8Array;
  /** Whether a prepared range move may have read the versions. */
  readonly isMoving: () => boolean;
}

/** Makes one pass, in which a follower only checks. Resolves with whether it has found nothing. */
export async function eraseVersions(deps: EraseVersionsDeps): Promise<boolean> {
  const { env, engine, keys, views, pipeline, retained } = deps.context;
  const { catalog } = views.current;
  const slice = TimeSlice.background(env);
  let isClean = true;
  for (const { info, isDropped } of catalog.content.entries) {
    if (!deps.eraser.concerns(info)) continue;
    for (const of of isDropped ? [space.record, space.history] : [space.history]) {
      const [before, count] = [retained.current, deps.context.counters.get(info.id)];
      let removed = 0;
      // A version that has expired or moved since the scan began must not come back.
      const isOutdated = (): boolean =>
        retained.current !== before ||
        pipeline.catalog.owned !== catalog.owned ||
        (isDropped && deps.context.counters.get(info.id) !== count - removed) ||
        deps.isMoving();
      for await (const batch of engine.scan(rangeOf(keys.owned(of, info.id)))) {
        const replaced = batch.flatMap((entry) => replacementOf(deps, info, entry) ?? []);
        await slice.next();
        if (replaced.length === 0) continue;
        if (!pipeline.isLeading) return false;
        isClean = false;
        const sizeHint = replaced.reduce((sum, { value }) => sum + 128 + value.length, 0);
        await pipeline.submit({
          sizeHint,
          build: (timestamp) =>
            commandFor(deps.context, timestamp, info.id, isOutdated() ? [] : replaced),
        });
        removed += replaced.filter(isRemovedRecord).length;
      }
    }
  }
  return isClean;
}

function replacementOf(
  { eraser, encode }: EraseVersionsDeps,
  collection: CollectionInfo,
  { key, value }: KvEntry,
): KvEntry | undefined {
  if (isTombstone(value)) return undefined;
  const record = new CommittedRecord(collection, key, value);
  const verdict = eraser.judge(collection, record);
  if (verdict === 'erased') return { key, value: makeTombstone(record.version) };
  if (verdict.length === 0) return undefined;
  const document = objectFrom({
    ...decodeBody(collection, value, envelopeBytes),
    ...Object.fromEntries(verdict.map((name) => [name, null])),
  });
  const body = encode(collection, document, record.key);
  return { key, value: concatBytes(value.subarray(0, envelopeBytes), body) };
}

function isRemovedRecord({ key, value }: KvEntry): boolean {
  return isRecordKey(key) && isTombstone(value);
}

function commandFor(
  { keys, counters }: ShardState,
  timestamp: Timestamp,
  collectionId: number,
  replaced: readonly KvEntry[],
): BuiltCommand {
  const command = new CommandWriter(timestamp, 128 * (replaced.length + 1));
  for (const entry of replaced) {
    const { key, value } = entry;
    if (isRemovedRecord(entry)) command.delete(key);
    command.put(isRemovedRecord(entry) ? keys.history(key, timestampOf(value)) : key, value);
  }
  const removed = replaced.filter(isRemovedRecord).length;
  const add = (change: number): void =>
    counters.set(collectionId, counters.get(collectionId) + change);
  if (removed > 0) {
    add(-removed);
    command.put(keys.meta(metaName.count, collectionId), encodeCount(counters.get(collectionId)));
  }
  return {
    command: command.finish(),
    // A range move that has read the versions must conflict.
    written: replaced.map(({ key }) => ({ text: keyText(key) })),
    undo: () => add(removed),
  };
}
