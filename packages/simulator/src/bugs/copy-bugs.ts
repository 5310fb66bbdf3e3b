import { foundBy, type PlantedBug } from './planted-bug.ts';

const copies = 'simulator/src/copies.test.ts';

/** Bugs in the repair of damage, and in each kind of copy. */
export const copyBugs: readonly PlantedBug[] = [
  foundBy(
    'kv/src/layers/layered-engine.test.ts',
    'copies: a repair leaves the layers beneath the damage',
    ['kv/src/layers/damage.ts', 'if (at < depth) return layer;', 'if (at !== depth) return layer;'],
  ),
  foundBy('simulator/src/damage.test.ts', 'copies: the start of a range is taken for all of it', [
    'storage/src/log/range-repair.ts',
    'range.replace(lt, file)',
    'range.replace(range.lt, file)',
  ]),
  foundBy(copies, 'copies: a backup does not name its history', [
    'backup/src/snapshot/backup.ts',
    'await withHistory(store, version)',
    'version',
  ]),
  foundBy(copies, 'copies: a backup lacks the rows that a rewrite has copied', [
    'storage/src/changes/describe-changes.ts',
    'isForBackup ? isBackedUp(entry, operation) :',
    '',
  ]),
  foundBy(copies, 'copies: a restore keeps removed rows', [
    'backup/src/restore/sinks.ts',
    'this.#writes.push({ uuid: uuidOfKey(this.#target, change.remove) });',
    'return;',
  ]),
  foundBy(copies, 'copies: a restore ends before its last part', [
    'backup/src/restore/restore.ts',
    'of this.#parts) await new PartReader',
    'of this.#parts.slice(0, -1)) await new PartReader',
  ]),
  foundBy(copies, 'copies: an idle standby skips changes', [
    'backup/src/standby/standby.ts',
    'return isIdle ?',
    'return !hasMore ?',
  ]),
  foundBy(copies, 'copies: an idle standby forgets its history', [
    'backup/src/standby/standby.ts',
    '{ token: next, timeMs }',
    '{ token: next.slice(0, 16), timeMs }',
  ]),
  foundBy(copies, 'copies: a publication sends writes that were rolled back', [
    'storage/src/commit/write-buffer.ts',
    'this.events = mark.events;',
    '',
  ]),
  foundBy(copies, 'copies: a slot continues in another history', [
    'sql-session/src/replication/slots.ts',
    '!events!.has(version)',
    'false',
  ]),
  foundBy(copies, 'copies: a subscription applies the first update of a row instead of the last', [
    'sql-session/src/subscriber/applier.ts',
    'const tuples = rows.map(',
    'const tuples = rows.toReversed().map(',
  ]),
  foundBy(copies, 'copies: a subscription checks deferrable constraints at once', [
    'sql-session/src/subscriber/applier.ts',
    "await this.query('SET CONSTRAINTS ALL DEFERRED');",
    '',
  ]),
];
