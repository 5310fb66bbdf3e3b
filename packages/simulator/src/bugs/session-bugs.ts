import { bug, type PlantedBug } from './planted-bug.ts';

const runner = 'sql-session/src/statement/run-statement.ts';
const admission = 'server/src/postgres/admission.int.test.ts';
const cursors = 'sql-session/src/session/cursor-snapshots.test.ts';
const scripts = 'sql-session/src/scripts.test.ts';
const revocations = 'simulator/src/revocations.test.ts';
const sets = 'sql-session/src/copy/set-writer.test.ts';
const values = 'sql-session/src/values.test.ts';

const sqlBug = (test: string, name: string, edit: Parameters<typeof bug>[1]): PlantedBug => ({
  ...bug(`SQL: ${name}`, edit),
  test,
});

export const sessionBugs: readonly PlantedBug[] = [
  sqlBug(admission, 'a connection outlives its credential', [
    'database/src/access/principal.ts',
    'login.endsMs <=',
    'Infinity <=',
  ]),
  sqlBug(revocations, 'a node that has missed a revocation is not fenced off', [
    'auth/src/state/fence.ts',
    'if (unreachable.length > 0) await users.store.fence();',
    '',
  ]),
  sqlBug(revocations, 'a standby applies a revocation without a fence', [
    'backup/src/standby/round.ts',
    'this.#needsFence || grantsChanged',
    'grantsChanged',
  ]),
  sqlBug(revocations, 'no shard checks the functions that a policy calls', [
    'coordinator/src/read/distributed-view.ts',
    'if (this.#hasLateDefinitions) return this.#checkLateDefinitions();',
    '',
  ]),
  sqlBug(admission, 'statements are not rate-limited', [
    'server/src/postgres/node-host.ts',
    'if (!isCounted) admit(batch);',
    '',
  ]),
  sqlBug(cursors, 'an open cursor sees later statements of its transaction', [
    runner,
    'undefined : this.materializeCursors()',
    'undefined : undefined',
  ]),
  sqlBug(cursors, 'a statement sends rows before its snapshot is fixed', [
    runner,
    'transaction.pin()',
    'undefined',
  ]),
  sqlBug(
    'sql-session/src/statement/lock-table.test.ts',
    'a parent row is locked before the table of its child',
    [
      'coordinator/src/transaction/locks/statement-locks.ts',
      'groups[0]!.tables.push(id);',
      'continue;',
    ],
  ),
  sqlBug(
    'sql-session/src/copy/large-statements.test.ts',
    'the rows of a staged table are neither locked nor checked',
    [
      'coordinator/src/transaction/locks/statement-locks.ts',
      'if (checkedFor === state.reads.view) used',
      'used',
    ],
  ),
  sqlBug(
    'sql-session/src/copy/large-statements.test.ts',
    'a statement trusts the staged layer of a nested one',
    [
      'coordinator/src/transaction/bulk/stage-writes.ts',
      'layer.checkedFor !== state.reads.view',
      'known === undefined',
    ],
  ),
  sqlBug(sets, 'the set writer misses a unique value that another row keeps', [
    'coordinator/src/transaction/bulk/changed-claims.ts',
    'held.has(contest) ? Infinity : -1',
    '-1',
  ]),
  sqlBug(sets, 'the set writer misses a cascade', [
    'coordinator/src/transaction/bulk/changer.ts',
    'if (this.#hasChecks) await this.#queueChecks();',
    '',
  ]),
  sqlBug(sets, 'the set writer leaves a stale row slot', [
    'kv/src/buffer/row-slots.ts',
    'else this.dropRegion(write.region, generation);',
    '',
  ]),
  sqlBug(
    'backup/src/restore/online.test.ts',
    'a restore gives old rows the defaults of their columns',
    ['models/src/rules/collection-rules.ts', "if (collection.state === 'hidden') return [];", ''],
  ),
  sqlBug(values, "a change of type ignores the session's time zone", [
    'query/src/storage-extensions.ts',
    'this.#origin.clock?.timeZone',
    'undefined',
  ]),

  sqlBug(scripts, 'DDL drops a column that a view uses', [
    'catalog/src/dependencies.ts',
    'if (dropped !== undefined) return {',
    'if (dropped !== undefined) return [] ?? {',
  ]),
  sqlBug(scripts, 'DDL leaves an old label in a partition bound', [
    'sql-session/src/ddl/types/enum-statements.ts',
    'withBoundValues(user, inText, ddl)',
    'partitioning.partitions',
  ]),
  sqlBug(scripts, 'a subquery captures a column of a policy', [
    'planner/src/sql/stored/store-sql.ts',
    "ancestors.includes('SubLink')",
    'false',
  ]),
  sqlBug(scripts, 'a restrictive policy is ignored', [
    'database/src/access/row-filter.ts',
    ', ...texts(false)]',
    ']',
  ]),
];
