import { packEntries, type KvEntry } from '@themisdb/kv';
import type { SentRun } from '@themisdb/storage';

/** Packs entries as a file of a snapshot, whose position is its last key. */
export function sentRun(entries: readonly KvEntry[]): SentRun {
  return { ...packEntries(entries), position: entries.at(-1)!.key };
}
