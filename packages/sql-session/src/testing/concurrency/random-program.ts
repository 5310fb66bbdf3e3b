// Generates the statements of two or three sessions that contend for a few rows.

import { Prng } from '@themisdb/base';
import type { Substitute } from '../concurrent-sessions.ts';
import { deleteRow, insertRow, updateRow } from './other-interfaces.ts';
import { randomStoredCode, trigger, updateParent } from './stored-code.ts';

export type IsolationLevel = 'read committed' | 'repeatable read' | 'serializable';

export interface Step {
  readonly session: string;
  readonly text: string;
  /** Whether the statement writes or locks several rows, in an order that SQL does not define. */
  readonly isUnordered?: boolean;
  /** Whether the session prepares the statement before the migration. */
  readonly isPrepared?: boolean;
  readonly substitute?: Substitute | undefined;
}

export type Statement = Omit<Step, 'session'>;

export interface Program {
  /** The level of all transactions, including those of a single statement. */
  readonly level: IsolationLevel;
  readonly schema: readonly string[];
  /** Changes the schema before the first step. */
  readonly migration: readonly string[];
  readonly steps: readonly Step[];
}

/**
 * Returns the variants of one program: at each isolation level, and with the statements of its last session inside and
 * outside a transaction block. Outside, some of its writes use other interfaces than SQL.
 */
export function randomPrograms(seed: number): Program[] {
  const prng = new Prng(seed);
  const code = prng.chance(0.6) ? randomStoredCode(prng) : undefined;
  const definitions = {
    schema: [...randomSchema(prng), ...(code?.schema ?? []), ...(code?.hasPolicy ? [writer] : [])],
    migration: [...randomMigration(prng), ...(code?.migration ?? [])],
  };
  const sessions = prng.chance(0.35) ? ['a', 'b'] : ['a', 'b', 'c'];
  // The last session, which also runs without BEGIN, mostly calls the code, and the others contend with it.
  const draw = (session: string): Statement => {
    if (code === undefined || prng.chance(0.4)) return randomStatement(prng);
    const isCall = session === sessions.at(-1) || prng.chance(0.4);
    return isCall ? prng.pick(code.statements)() : updateParent(prng);
  };
  const queues = sessions.map((session) =>
    randomTransactions(prng, () => ({ ...draw(session), isPrepared: prng.chance(0.3) })).map(
      (step) => ({ ...step, session }),
    ),
  );
  const steps: Step[] = code?.hasPolicy
    ? sessions.map((session) => ({ session, text: 'SET ROLE writer' }))
    : [];
  while (queues.some((queue) => queue.length > 0))
    steps.push(prng.pick(queues.filter((queue) => queue.length > 0)).shift()!);
  // An entity operation that finds no row fails, which undoes the work of the statement's triggers.
  const maySubstitute = !definitions.migration.some((each) => each.includes('EACH STATEMENT'));
  const inSql = (step: Step): Step => ({ ...step, substitute: undefined });
  const autocommit = steps.flatMap((step) => {
    if (step.session !== sessions.at(-1)) return [inSql(step)];
    if (controlsTransaction.test(step.text)) return [];
    return [maySubstitute && !step.isPrepared && prng.chance(0.6) ? step : inSql(step)];
  });
  return (['read committed', 'repeatable read', 'serializable'] as const).flatMap((level) => [
    { level, ...definitions, steps: steps.map(inSql) },
    { level, ...definitions, steps: autocommit },
  ]);
}

const controlsTransaction = /^(BEGIN|COMMIT|ROLLBACK|SAVEPOINT)/;
const writer = 'CREATE ROLE writer; GRANT ALL ON ALL TABLES IN SCHEMA public TO writer';

function randomMigration(prng: Prng): string[] {
  const optional = [
    'CREATE INDEX ON child (parent)',
    'CREATE INDEX ON parent (n)',
    'CREATE TRIGGER same BEFORE UPDATE ON parent FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()',
    trigger('keep', 'BEFORE DELETE ON parent', 'IF OLD.n = 0 THEN RETURN NULL; END IF; RETURN OLD'),
    trigger(
      'refuse',
      'BEFORE UPDATE ON parent',
      `IF OLD.n = 1 THEN RAISE 'no'; END IF; RETURN NEW`,
    ),
    trigger(
      'audit',
      `${prng.pick(['BEFORE', 'AFTER'])} UPDATE ON parent`,
      'INSERT INTO log VALUES (OLD.id, OLD.n); RETURN NEW',
    ),
    trigger(
      'tally',
      'AFTER INSERT ON child',
      'UPDATE parent SET n = n + 1 WHERE id = NEW.parent; RETURN NULL',
    ),
  ];
  return optional.filter(() => prng.chance(0.2));
}

function randomSchema(prng: Prng): string[] {
  const action = (): string => prng.pick(['NO ACTION', 'RESTRICT', 'CASCADE', 'SET NULL']);
  const actions = (): string => `ON DELETE ${action()} ON UPDATE ${action()}`;
  return [
    'CREATE TABLE parent (id int PRIMARY KEY, n int, code int UNIQUE)',
    `CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ${actions()}, code int REFERENCES parent (code) ${actions()})`,
    'CREATE TABLE log (id int, n int)',
    'INSERT INTO parent VALUES (1, 0, 1), (2, 1, 2), (3, 0, NULL)',
    'INSERT INTO child VALUES (1, 1, NULL), (2, NULL, 2)',
    'CREATE VIEW small AS SELECT * FROM parent WHERE n < 2',
    'CREATE VIEW sorted AS SELECT * FROM small ORDER BY id',
    'CREATE VIEW family AS SELECT p.id, p.n, c.id AS child FROM parent p JOIN child c ON c.parent = p.id',
    `CREATE FUNCTION count_children(k int) RETURNS bigint LANGUAGE sql AS 'SELECT FROM parent WHERE id = k FOR UPDATE; SELECT count(*) FROM child WHERE parent = k'`,
    `CREATE FUNCTION put(k int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN FOR i IN 1..2 LOOP BEGIN INSERT INTO parent VALUES (k, 0); RETURN 'new'; EXCEPTION WHEN unique_violation THEN UPDATE parent SET n = n + 1 WHERE id = k; IF FOUND THEN RETURN 'old'; END IF; END; END LOOP; RETURN 'hidden'; END $$`,
  ];
}

function randomTransactions(prng: Prng, draw: () => Statement): Statement[] {
  const some = (max: number): Statement[] => Array.from({ length: prng.between(1, max) }, draw);
  return Array.from({ length: prng.between(1, 2) }).flatMap(() => [
    { text: 'BEGIN' },
    draw(),
    ...some(3),
    ...(prng.chance(0.2)
      ? [{ text: 'SAVEPOINT s' }, ...some(2), { text: 'ROLLBACK TO s' }, ...some(1)]
      : []),
    { text: prng.chance(0.8) ? 'COMMIT' : 'ROLLBACK' },
  ]);
}

function randomStatement(prng: Prng): Statement {
  const id = (): number => prng.pick([1, 1, 1, 1, 1, 2, 2, 3, 4]);
  const code = (): string => prng.pick(['1', '2', '3', 'NULL']);
  const n = (): number => prng.below(3);
  const oneRow = (): string =>
    prng.pick([`id = ${id()}`, `id = ${id()} AND n < 2`, `id + 0 = ${id()}`, `code = ${id()}`]);
  const someRows = (): string => prng.pick(['true', `n = ${n()}`, `id <> ${id()}`]);
  const assignment = (): string =>
    prng.pick(['n = n + 1', `n = ${n()}`, `n = ${n()}`, `code = ${code()}`, `id = ${id()}`]);
  const locking = (): string =>
    `FOR ${prng.pick(['UPDATE', 'UPDATE', 'NO KEY UPDATE', 'SHARE', 'KEY SHARE'])}` +
    prng.pick(['', '', '', ' NOWAIT', ' SKIP LOCKED']);
  const source = (): string =>
    prng.pick(['parent', 'parent', 'small', 'sorted', '(SELECT * FROM parent) s']);
  const onConflict = (): string =>
    prng.pick([
      'DO NOTHING',
      'DO UPDATE SET n = parent.n + 1',
      'DO UPDATE SET n = excluded.n WHERE parent.n <> excluded.n',
      'DO UPDATE SET n = 0 WHERE false',
      'DO UPDATE SET code = excluded.code WHERE parent.n = 0',
      'DO UPDATE SET n = 2 / parent.n',
    ]);
  const ordered = [
    () => 'SELECT * FROM parent',
    () => 'SELECT * FROM child',
    () => `SELECT * FROM ${source()} WHERE ${oneRow()} ${locking()}`,
    () => `SELECT * FROM ${source()} WHERE ${oneRow()} ${locking()}`,
    () => `SELECT * FROM child WHERE id = ${id()} ${locking()}`,
    // With a second ORDER BY, PostgreSQL would lock all rows of the sorted view.
    () =>
      `SELECT * FROM ${prng.pick(['parent ORDER BY id', 'small ORDER BY id', 'sorted'])} LIMIT 1 ${locking()}`,
    () => `SELECT count_children(${id()})`,
    () => `SELECT put(${id()})`,
    () => `UPDATE parent SET n = n + 1 WHERE ${oneRow()} RETURNING pg_advisory_xact_lock(1)`,
    () => `UPDATE parent SET ${assignment()} WHERE ${oneRow()} RETURNING *`,
    () => `UPDATE parent SET ${assignment()} WHERE ${oneRow()}`,
    () => `DELETE FROM parent WHERE ${oneRow()}`,
    () => `INSERT INTO parent VALUES (${id()}, ${n()}, NULL) ON CONFLICT (id) ${onConflict()}`,
    () => `INSERT INTO parent VALUES (5, ${n()}, ${code()}) ON CONFLICT (code) ${onConflict()}`,
    () => `INSERT INTO child VALUES (${prng.between(2, 5)}, NULL, ${code()})`,
    () => `INSERT INTO log SELECT id, n FROM parent WHERE ${oneRow()}`,
    () =>
      `MERGE INTO parent USING (SELECT ${id()} AS k) s ON id = k WHEN MATCHED AND n = 0 THEN UPDATE SET n = 1 ` +
      `WHEN MATCHED THEN ${prng.pick(['DELETE', 'DO NOTHING'])} WHEN NOT MATCHED THEN INSERT VALUES (k, 0)`,
    () =>
      `UPDATE parent SET n = n + 1 WHERE id = (SELECT id FROM small ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING *`,
  ];
  const unordered = [
    () => `SELECT * FROM ${source()} WHERE ${someRows()} ${locking()}`,
    () => `SELECT * FROM family ${locking()}`,
    () => `UPDATE parent SET n = n + 1 WHERE ${someRows()}`,
    () => `DELETE FROM child WHERE id <> ${id()}`,
  ];
  const portable = [
    () => insertRow(prng, 'parent', { id: id(), n: n(), code: prng.pick([1, 2, 3, null]) }),
    () => insertRow(prng, 'child', { id: prng.between(2, 5), parent: id() }),
    () => updateRow(prng, 'parent', id(), prng.pick(['n', 'code']), n()),
    () => updateRow(prng, 'child', id(), 'parent', id()),
    () => deleteRow(prng, prng.pick(['parent', 'child', 'child']), id()),
  ];
  if (prng.chance(0.2)) return prng.pick(portable)();
  return prng.chance(0.15)
    ? { text: prng.pick(unordered)(), isUnordered: true }
    : { text: prng.pick(ordered)() };
}
