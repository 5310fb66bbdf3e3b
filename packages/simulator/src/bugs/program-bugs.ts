import { bug, type PlantedBug } from './planted-bug.ts';

const slots = 'kv/src/buffer/row-slots.ts';
const buffer = 'kv/src/buffer/buffered-engine.ts';
const ofBuffer = { test: 'kv/src/buffer/apply-buffer.test.ts' };
const ofPrograms = { test: 'sql-session/src/statement/programs.test.ts' };

/**
 * Bugs of row slots and programs. The slots lie beneath the shards, so each way in which a row can change is one of the
 * engine's writes. A failover installs a snapshot and a move leaves a range behind, both by a range deletion. A restore and
 * a rewrite use bulk writes. The writes of a transaction that rolls back never reach the engine, but a rollback ends
 * the locks under which it keeps rows. The bugs that let a deposed leader answer are in `bugs.ts` and `shard-bugs.ts`.
 */
export const programBugs: readonly PlantedBug[] = [
  bug('an applied write misses its row slot', [
    buffer,
    'this.#slots.noteBatch(batch, generation, this.#isRow);',
    '',
  ]),
  {
    ...bug('a range deletion leaves the row slots', [
      slots,
      'this.#dropRange(write.gte, write.lt, generation);',
      'continue;',
    ]),
    ...ofBuffer,
  },
  {
    ...bug('a bulk write leaves the row slots', [
      slots,
      'else this.dropRegion(write.region, generation);',
      '',
    ]),
    ...ofBuffer,
  },
  {
    ...bug('an old snapshot reads a newer row slot', [
      slots,
      'if (since > generation) return noSlot;',
      '',
    ]),
    ...ofBuffer,
  },
  {
    ...bug('a read of an old state fills a row slot', [
      buffer,
      'if (layers === this.layers)\n',
      '',
    ]),
    ...ofBuffer,
  },
  {
    ...bug('a transaction keeps a row after a rollback has released its lock', [
      'coordinator/src/transaction/fetched-rows.ts',
      'this.#held = undefined;',
      '',
    ]),
    ...ofPrograms,
  },
  {
    ...bug('each pass of a program runs a materialized query again', [
      'query/src/program/later-passes.ts',
      'if (values !== undefined) computed.set(id, values);',
      '',
    ]),
    ...ofPrograms,
  },
  {
    ...bug('a program takes a missing row for an absent one', [
      'query/src/program/attempt.ts',
      'if (this.misses === 0) return',
      'if (this.misses <= 1) return',
    ]),
    ...ofPrograms,
  },
  {
    ...bug('a program reads without its privileges and policies', [
      'query/src/program/attempt.ts',
      'this.transaction.reader(table)',
      '(this.transaction.inner ?? this.transaction).reader(table)',
    ]),
    ...ofPrograms,
  },
];
