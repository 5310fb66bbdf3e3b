import { foundBy, type PlantedBug } from './planted-bug.ts';

const test = 'sql-session/src/ddl/tables/online-rewrite.test.ts';
const steps = 'coordinator/src/transaction/schema/online-rewrites.ts';

/** Bugs of the rewrites that let writers continue. */
export const rewriteBugs: readonly PlantedBug[] = [
  foundBy(test, 'rewrites: the switch takes no lock', [steps, 'await this.#lockAll();', '']),
  foundBy(test, 'rewrites: the last writes are not copied', [
    steps,
    'await copy.finish();',
    'copy.close();',
  ]),
  foundBy(test, 'rewrites: a view that was created meanwhile goes unnoticed', [
    steps,
    'this.#mustBeUnchanged(table);',
    'void table;',
  ]),
  foundBy(test, 'rewrites: the checks that have waited for the switch are skipped', [
    'coordinator/src/transaction/schema/schema-transaction.ts',
    'for (const check of rewrites.checks) await check();',
    '',
  ]),
  foundBy(test, 'rewrites: a changed row leaves its copy and its claims behind', [
    'database/src/collections/table-copy.ts',
    'await this.#remove(changes, before);',
    '',
  ]),
];
