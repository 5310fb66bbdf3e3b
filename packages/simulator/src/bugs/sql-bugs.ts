import { bug, type PlantedBug } from './planted-bug.ts';

const sql = (file: string): string => `sql-session/src/${file}.ts`;

/** These bugs need many contending statements, which outages prevent. */
const noOutages = {
  crash: 0,
  kill: 0,
  pause: 0,
  cutNode: 0,
  cutHalf: 0,
  cutOneWay: 0,
  clog: 0,
  churn: 0,
  damageRun: 0,
  moveRange: 0,
};

/** Runs only the given SQL sessions, on three complete servers. */
function under(
  settings: PlantedBug['fixed'],
  ...[name, ...edits]: Parameters<typeof bug>
): PlantedBug {
  const others = {
    clients: 0,
    sqlLists: 0,
    sqlLocks: 0,
    sqlAdvisoryLocks: 0,
    sqlSequences: 0,
    sqlLoads: 0,
    sqlListeners: 0,
    sqlQueues: 0,
    sqlPayrolls: 0,
    sqlBookings: 0,
    sqlMigrations: 0,
    slowSlicePercent: 0,
    erase: 0,
  };
  return {
    ...bug(`SQL: ${name}`, ...edits),
    fixed: { ...others, ...noOutages, delayMs: 1, servers: 1, nodes: 3, ...settings },
  };
}

const lockTable = 'storage/src/participant/lock-table.ts';
const handover = 'storage/src/participant/handover.ts';
const withoutHandover = [handover, 'locks.adopt(state.holders);', ''] as const;
const plannedRestarts = 'simulator/src/planned-restarts.search.test.ts';

const payroll = { sqlPayrolls: 4, shards: 1, seconds: 5 };

/** Bugs in SQL sessions, locks, schema changes, stored code and the column cache. */
export const sqlBugs: readonly PlantedBug[] = [
  {
    ...under(
      { sqlLists: 3, sqlMigrations: 2 },
      'a simple query is described with an outdated definition',
      [sql('session/session'), 'portal.mayChangeColumns = true;', ''],
    ),
    test: 'sql-session/src/statement/definitions.test.ts',
  },
  {
    ...under(
      { sqlLists: 4, sqlMigrations: 2, slowSlicePercent: 30 },
      'a plan runs on a table that a migration has replaced',
      ['query/src/engine.ts', 'this.#plans.isCurrent(prepared, request)', 'true'],
    ),
    test: 'sql-session/src/statement/definitions.test.ts',
  },
  {
    ...under(
      { sqlAdvisoryLocks: 4, shards: 1, transfer: 30 },
      'an advisory lock has two holders after a change of leader',
      withoutHandover,
      [lockTable, 'advisoryLeaseMs + 1000', '0'],
      [
        'coordinator/src/locks/advisory-locks.ts',
        'return holder.grants.get(catalogShardId);',
        'return undefined;',
      ],
    ),
    seeds: 6,
  },
  under(
    { sqlAdvisoryLocks: 4, shards: 1, transfer: 30 },
    'a successor takes over the grants, but not their locks',
    [lockTable, 'for (const [key, modes] of held) this.#setModes(holder, key, modes);', ''],
  ),
  {
    ...bug('SQL: a planned restart leaves the locks behind', withoutHandover),
    test: plannedRestarts,
  },
  {
    ...bug('SQL: a successor adopts no staging areas', [
      handover,
      'staging.adopt(state.areas.map(BigInt));',
      '',
    ]),
    test: 'storage/src/participant/handover.test.ts',
  },
  {
    ...bug('SQL: a successor adopts locks from before a failed transfer', [
      handover,
      'if (attempt?.isProposed === true) await this.#log(() => {});',
      '',
    ]),
    test: 'storage/src/participant/handover.test.ts',
  },
  under(
    { sqlSequences: 4, shards: 1 },
    'nextval waits as another session, and without a limit',
    [
      sql('system-catalog/functions/sequences'),
      '() => user.lockSession',
      '() => `${user.lockSession}-lease`',
    ],
    [sql('system-catalog/functions/sequences'), '() => user.lockWait()', '() => ({})'],
  ),
  {
    ...under({ sqlLoads: 3, sqlLists: 3 }, 'the commit of an expired transaction reports success', [
      sql('statement/transaction-block'),
      'this.rollback();\n      throw this.#abortReason!;',
      'return this.rollback();',
    ]),
    test: 'sql-session/src/session/session.test.ts',
  },
  under(
    { sqlBookings: 4, seconds: 8 },
    'an exclusion constraint does not lock the group of a row',
    [
      'models/src/relational/exclusion.ts',
      "transaction.writer(table).lockRow(this.#parentOf(equal), 'remove', 'wait');",
      '',
    ],
  ),
  under(payroll, 'an exception handler keeps the writes of its block', [
    sql('routines/execution'),
    'savepoint?.rollback();',
    '',
  ]),
  under(payroll, 'a volatile function reads the snapshot of its caller', [
    sql('routines/invoke'),
    "routine.volatility === 'volatile' ? undefined : ",
    '',
  ]),
  under(payroll, 'the column cache misses a staged commit', [
    'storage/src/log/replicated-effects.ts',
    'columns.drop(ownerOf(write.region));',
    ';',
  ]),
  under(payroll, 'the column cache ignores the stale rows of a segment', [
    'storage/src/mvcc/segment-scan.ts',
    '[...segment.stale].sort()',
    '[]',
  ]),
];
