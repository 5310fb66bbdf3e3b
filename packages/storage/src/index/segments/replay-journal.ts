import type { KvEntry } from '@themisdb/kv';
import { keyText } from '../../format/keys.ts';
import type { MemorySegment } from './memory-segment.ts';
import type { JournalWrite } from './stored-state.ts';

export interface ReplayDeps {
  /** Reads the current records of some entities. A removed one has no value. */
  read(
    owners: readonly Uint8Array[],
  ): Promise<readonly (Pick<KvEntry, 'key'> & { readonly value: Uint8Array | undefined })[]>;
  /** Called before each step, which indexes records of about `stepBytes`. */
  pause(): Promise<void>;
}

const batchEntries = 256;
const stepBytes = 16 * 1024;

/** Indexes the records that a journal lists into an empty segment, each only once. */
export async function replayJournal(
  journal: readonly JournalWrite[],
  into: MemorySegment,
  deps: ReplayDeps,
): Promise<void> {
  const first = new Map<string, { readonly owner: Uint8Array; readonly previous: number }>();
  for (const write of journal) {
    if (!('owner' in write)) into.replace(write, 0);
    else if (!first.has(keyText(write.owner))) first.set(keyText(write.owner), write);
  }
  for (const left = [...first.values()]; left.length > 0;) {
    const writes = left.splice(-batchEntries);
    let bytes = Infinity;
    for (const [i, { key, value }] of (
      await deps.read(writes.map(({ owner }) => owner))
    ).entries()) {
      if (bytes >= stepBytes) {
        await deps.pause();
        bytes = 0;
      }
      into.write({ key, value, previous: writes[i]!.previous }, 0);
      bytes += value?.length ?? 0;
    }
  }
  if (first.size > 0) await deps.pause();
  // The journal also has an entry for each repeated write, and only a sealing trims it.
  into.writes = journal.length;
}
