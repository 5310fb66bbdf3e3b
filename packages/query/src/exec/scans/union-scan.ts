import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import { HeldMemory } from '../memory.ts';
import type { Source } from './scan.ts';

const uuidBytes = 100;

/** Produces the records of several sources, one source after another, and each record once. */
export function unionScan(parts: readonly Source<StoredRecord>[]): Source<StoredRecord> {
  return {
    async *open(outer, run, _limit, ringRanges) {
      const seen = new Set<Uuid>();
      const held = new HeldMemory(run.memory);
      try {
        for (const part of parts)
          for await (const records of part.open(outer, run, undefined, ringRanges)) {
            const added = records.filter(({ uuid }) => !seen.has(uuid));
            if (part !== parts.at(-1)) {
              held.charge(uuidBytes * added.length);
              for (const { uuid } of added) seen.add(uuid);
            }
            yield added;
          }
      } finally {
        held.release();
      }
    },
  };
}
