import { retentionNowMs, utf8Decode, type Value, TimeSlice } from '@themisdb/base';
import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import { idempotencyTag, keyText, rangeOf, space } from '../format/keys.ts';
import { hasToken } from '../format/owned-ranges.ts';
import { tokenOfKey } from '../format/ring-keys.ts';
import { periodOfKey } from '../format/timed-keys.ts';
import { msOfTimestamp } from '../format/timestamp.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import { decodeIdempotencyRecord, encodeIdempotencyRecord } from './idempotency-records.ts';

export interface Redaction {
  /** Only records up to this time are changed. It must be the same on all replicas. */
  readonly untilMs: number;
  /** Younger responses are left to the retries that may be running. Default: half a minute. */
  readonly keptMs?: number;
  /** Returns the new body of a record, or undefined to keep it. */
  redact(name: string, body: Value): Value | undefined;
}

/** Replaces the bodies of idempotency records. The roles and the result are those of `eraseMovedChanges`. */
export async function redactResponses(
  { engine, keys, pipeline, env }: ShardState,
  { untilMs, keptMs = 30_000, redact }: Redaction,
  isLeading: boolean,
): Promise<number | undefined> {
  // The next checkpoint deletes an expired record. After a long stop, the retention clock is far behind the timestamps.
  const hasExpired = ({ expires }: { readonly expires: Timestamp }): boolean =>
    msOfTimestamp(expires) < retentionNowMs(env.clock);
  const slice = TimeSlice.background(env);
  let waitMs: number | undefined;
  for await (const batch of engine.scan(rangeOf(keys.whole(space.dedup)))) {
    const nowMs = env.clock.nowMs();
    const due = batch.flatMap(({ key, value }) => {
      if (key[5] === idempotencyTag.expiry) return [];
      const record = decodeIdempotencyRecord(value);
      const writtenMs = msOfTimestamp(record.timestamp);
      if (writtenMs > untilMs || hasExpired(record)) return [];
      const body = redact(
        utf8Decode(key.subarray(periodOfKey(key) === undefined ? 14 : 18)),
        record.body,
      );
      if (body === undefined) return [];
      if (isLeading && writtenMs + keptMs <= nowMs) return { key, record: { ...record, body } };
      waitMs = Math.min(keptMs, Math.max(waitMs ?? 0, writtenMs + keptMs - nowMs));
      return [];
    });
    await slice.pause();
    if (due.length === 0) continue;
    const sizeHint = 256 * due.length;
    await pipeline.submit({
      sizeHint,
      build(timestamp) {
        const command = new CommandWriter(timestamp, sizeHint);
        const { owned } = pipeline.catalog;
        // A record that has expired or moved since the scan must not come back.
        const kept = due.filter(
          ({ key, record }) =>
            !hasExpired(record) && (owned === undefined || hasToken(owned, tokenOfKey(key)!)),
        );
        for (const { key, record } of kept) command.put(key, encodeIdempotencyRecord(record));
        return {
          command: command.finish(),
          written: kept.map(({ key }) => ({ text: keyText(key) })),
        };
      },
    });
  }
  return waitMs;
}
