// The SQL statements of the model-based test. Their session has the time zone Europe/Berlin, which is an hour ahead of
// UTC on all dates that occur here.

import type { Value } from '@themisdb/base';
import {
  applied,
  mustHold,
  refuseUnless,
  violatesDeferred,
  type DeferredKind,
  type Model,
  type Row,
  type SqlTable,
} from './model.ts';
import type { Draw, Operation } from './operations.ts';

export interface Statement extends Omit<Operation, 'run'> {
  /** The payloads that a commit sends on the channel `model`, in order. */
  readonly payloads?: readonly string[];
}

/** For each type, texts with their stored values. Undefined marks a value that cannot be stored. */
const samples: Readonly<Record<string, Readonly<Record<string, Value | undefined>>>> = {
  int4: { '-1': -1, 1: 1, 2: 2 },
  bool: { true: true, false: false },
  timestamp: {
    '2026-01-01 00:30': '2026-01-01T00:30:00.000000Z',
    '2026-01-02': '2026-01-02T00:00:00.000000Z',
  },
  timestamptz: {
    '2026-01-01 00:30': '2025-12-31T23:30:00.000000Z',
    '2026-01-02': '2026-01-01T23:00:00.000000Z',
  },
  jsonb: { '{"n": 1.5}': { n: 1.5 }, '[7]': [7], '{"n": 0.1234567890123456789}': undefined },
  positive: { 1: 1, 2: 2, 0: undefined },
  pair: { '(1,x)': { n: 1, t: 'x' }, '(2,y)': { n: 2, t: 'y' } },
};
const createTypes =
  "DO 'BEGIN CREATE DOMAIN positive int CHECK (VALUE > 0); CREATE TYPE pair AS (n int, t text); EXCEPTION WHEN duplicate_object THEN NULL; END'";
const names = ['s1', 's2'];
const columnNames = ['a', 'b', 'c'];

function tableOf({ sqlTables }: Model, name: string): SqlTable {
  const table = sqlTables.get(name);
  refuseUnless(table, `${name} does not exist`);
  return table;
}

function setValue(row: Row, column: string, value: Value | undefined): void {
  refuseUnless(value !== undefined, 'the value cannot be stored');
  if (value === null) delete row[column];
  else row[column] = value;
}

function drawValue(
  { prng }: Draw,
  type: string,
): readonly [literal: string, stored: Value | undefined] {
  const [text, stored] = prng.pick(Object.entries(samples[type]!));
  return prng.chance(0.1) ? ['NULL', null] : [`'${text}'`, stored];
}

function deferredFor(type: string): DeferredKind {
  return type === 'int4' ? 'reference' : 'unique';
}

function deferredText(table: string, column: string, kind: DeferredKind): string {
  const definition =
    kind === 'unique' ? `UNIQUE (${column})` : `FOREIGN KEY (${column}) REFERENCES ${table}`;
  return `CONSTRAINT ${table}_${column}_later ${definition} INITIALLY DEFERRED`;
}

function create({ prng }: Draw, name: string): Statement {
  const type = prng.pick(Object.keys(samples));
  const deferred = prng.pick([null, deferredFor(type)]);
  const isPartitioned = deferred === null && name === 's2';
  const partitions = `; CREATE TABLE ${name}_odd PARTITION OF ${name} FOR VALUES IN (1, 3); CREATE TABLE ${name}_rest PARTITION OF ${name} DEFAULT`;
  const plain = { default: null, notNull: false, unique: false, isChecked: false, deferred };
  return {
    text: `${createTypes}; CREATE TABLE ${name} (id int PRIMARY KEY, a ${type}${deferred ? `, ${deferredText(name, 'a', deferred)}` : ''})${isPartitioned ? ' PARTITION BY LIST (id)' : ''}${prng.chance(0.3) ? ' WITH (shard_key = id)' : ''}${isPartitioned ? partitions : ''}`,
    apply: ({ sqlTables }) =>
      void sqlTables.set(name, {
        columns: new Map([['a', { ...plain, type }]]),
        rows: new Map(),
        hasTrigger: false,
        guarded: null,
        isPartitioned,
      }),
  };
}

function write(
  draw: Draw,
  name: string,
  { columns, rows: existing, hasTrigger }: SqlTable,
): Statement {
  const id = String(draw.prng.between(1, 4));
  const given = [...columns]
    .filter(() => draw.prng.chance(0.7))
    .map(([column, { type }]) => [column, ...drawValue(draw, type)] as const);
  if (existing.has(id) && (given.length === 0 || draw.prng.chance(0.4)))
    return {
      text: `DELETE FROM ${name} WHERE id = ${id}`,
      apply: (model) => void tableOf(model, name).rows.delete(id),
    };
  return {
    payloads: hasTrigger && !existing.has(id) ? [`${name} ${id}`] : [],
    text: existing.has(id)
      ? `UPDATE ${name} SET ${given.map(([column, literal]) => `${column} = ${literal}`).join()} WHERE id = ${id}`
      : `INSERT INTO ${name} (${['id', ...given.map(([column]) => column)].join()}) VALUES (${[id, ...given.map(([, literal]) => literal)].join()})`,
    apply(model) {
      const { rows } = tableOf(model, name);
      const row = rows.get(id) ?? {};
      if (!rows.has(id))
        for (const [column, declared] of columns) setValue(row, column, declared.default);
      for (const [column, , stored] of given) setValue(row, column, stored);
      if (hasTrigger && !rows.has(id) && !rows.has(`1${id}`)) rows.set(`1${id}`, { ...row });
      rows.set(id, row);
    },
  };
}

function alter(draw: Draw, name: string, { columns }: SqlTable): Statement {
  const { prng } = draw;
  const column = prng.pick(columnNames);
  const old = columns.get(column);
  const type = old?.type ?? prng.pick(Object.keys(samples));
  // A default that violates a domain fails only when it is used.
  const [literal, stored] = type === 'positive' ? (["'1'", 1] as const) : drawValue(draw, type);
  const change = (
    text: string,
    patch: Partial<typeof old> | 'drop',
    convert?: (value: Value) => Value,
  ): Statement => ({
    text: `ALTER TABLE ${name} ${text}`,
    apply(model) {
      const table = tableOf(model, name);
      refuseUnless(stored !== undefined || !text.includes(literal), 'the default cannot be stored');
      refuseUnless(
        (patch !== 'drop' && !text.includes(' TYPE ')) || table.guarded !== column,
        'a policy reads the column',
      );
      refuseUnless(
        !table.isPartitioned || !/UNIQUE|FOREIGN KEY/.test(text),
        'the table is partitioned',
      );
      if (patch === 'drop') table.columns.delete(column);
      else
        table.columns.set(column, {
          type,
          default: null,
          notNull: false,
          unique: false,
          isChecked: false,
          deferred: null,
          ...old,
          ...patch,
        });
      if (convert !== undefined)
        for (const row of table.rows.values()) setValue(row, column, convert(row[column] ?? null));
    },
  });
  // This gives the default only to new rows. The old ones lack the column.
  if (old === undefined && prng.chance(0.4))
    return change(
      `ADD ${column} ${type}; ALTER TABLE ${name} ALTER ${column} SET DEFAULT ${literal}`,
      { default: stored! },
    );
  if (old === undefined)
    return prng.chance(0.5)
      ? change(`ADD ${column} ${type}`, {})
      : change(`ADD ${column} ${type} DEFAULT ${literal}`, { default: stored! }, () => stored!);
  const constraint = (label: string, exists: boolean, definition: string): string =>
    exists ? `DROP CONSTRAINT ${name}_${column}_${label}` : `ADD ${definition}`;
  const setDefault = change(`ALTER ${column} SET DEFAULT ${literal}`, { default: stored! });
  const choices = [
    setDefault,
    setDefault,
    change(`ALTER ${column} ${old.notNull ? 'DROP' : 'SET'} NOT NULL`, { notNull: !old.notNull }),
    change(constraint('key', old.unique, `UNIQUE (${column})`), { unique: !old.unique }),
    change(
      constraint('later', old.deferred !== null, deferredText(name, column, deferredFor(type))),
      { deferred: old.deferred === null ? deferredFor(type) : null },
    ),
  ];
  if (prng.chance(0.6)) choices.push(change(`DROP ${column}`, 'drop', () => null));
  const free = columnNames.find((other) => !columns.has(other));
  if (free !== undefined) choices.push(renameColumn(name, [column, free], old));
  if (type === 'int4')
    choices.push(
      change(constraint('check', old.isChecked, `CHECK (${column} >= 0)`), {
        isChecked: !old.isChecked,
      }),
    );
  if (type.startsWith('timestamp') && old.default === null) {
    const to = type === 'timestamp' ? 'timestamptz' : 'timestamp';
    const [before, after] = [type, to].map((each) => Object.values(samples[each]!));
    if (prng.chance(0.5))
      return change(
        `ALTER ${column} TYPE ${to}`,
        { type: to },
        (value) => after![before!.indexOf(value)] ?? null,
      );
  }
  return prng.pick(choices);
}

/** The constraints are renamed too, because later statements derive their names from the column. */
function renameColumn(
  name: string,
  [from, to]: readonly [string, string],
  {
    unique,
    isChecked,
    deferred,
  }: Readonly<Record<'unique' | 'isChecked', boolean>> & { readonly deferred?: unknown },
): Statement {
  const constraints = [
    ...(unique ? ['key'] : []),
    ...(isChecked ? ['check'] : []),
    ...(deferred ? ['later'] : []),
  ].map((label) => `CONSTRAINT ${name}_${from}_${label} TO ${name}_${to}_${label}`);
  return {
    text: [`${from} TO ${to}`, ...constraints]
      .map((text) => `ALTER TABLE ${name} RENAME ${text}`)
      .join('; '),
    apply(model) {
      const table = tableOf(model, name);
      const { columns, rows } = table;
      if (table.guarded === from) table.guarded = to;
      const before = [...columns];
      columns.clear();
      for (const [column, declared] of before) columns.set(column === from ? to : column, declared);
      for (const row of rows.values()) {
        setValue(row, to, row[from] ?? null);
        delete row[from];
      }
    },
  };
}

function switchTrigger(_: Draw, name: string, { hasTrigger }: SqlTable): Statement {
  const body = `BEGIN PERFORM pg_notify(''model'', ''${name} '' || NEW.id); NEW.id := NEW.id + 10; INSERT INTO ${name} SELECT NEW.* ON CONFLICT (id) DO NOTHING; RETURN NULL; END`;
  return {
    // The first statement fails if the table has a pending check, like any other change of it.
    text: `ALTER TABLE ${name} ENABLE TRIGGER USER; ${hasTrigger ? `DROP FUNCTION ${name}_twin CASCADE` : `CREATE OR REPLACE FUNCTION ${name}_twin() RETURNS trigger LANGUAGE plpgsql AS '${body}'; CREATE TRIGGER twin AFTER INSERT ON ${name} FOR EACH ROW WHEN (NEW.id < 10) EXECUTE FUNCTION ${name}_twin()`}`,
    apply: (model) => void (tableOf(model, name).hasTrigger = !hasTrigger),
  };
}

function guard({ prng }: Draw, name: string, { columns, guarded }: SqlTable): Statement {
  const column = guarded === null ? prng.pick(['id', ...columns.keys()]) : null;
  return {
    text:
      column === null
        ? `ALTER TABLE ${name} DISABLE ROW LEVEL SECURITY; DROP POLICY p ON ${name}; REVOKE ALL ON ${name} FROM PUBLIC`
        : `ALTER TABLE ${name} ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON ${name} USING (${column} IS NULL); GRANT SELECT ON ${name} TO PUBLIC`,
    apply: (model) => void (tableOf(model, name).guarded = column),
  };
}

function clear({ prng }: Draw, name: string): Statement {
  return prng.chance(0.5)
    ? { text: `TRUNCATE ${name}`, apply: (model) => tableOf(model, name).rows.clear() }
    : { text: `DROP TABLE ${name}`, apply: ({ sqlTables }) => void sqlTables.delete(name) };
}

function notify({ prng }: Draw): Statement {
  const payload = prng.pick(['x', 'y']);
  const text = `NOTIFY model, '${payload}'`;
  const undone = `DO $$ BEGIN ${text}; RAISE 'undone'; EXCEPTION WHEN raise_exception THEN NULL; END $$`;
  return prng.chance(0.7)
    ? { text, payloads: [payload], apply() {} }
    : { text: prng.pick([undone, 'NOTIFY other']), apply() {} };
}

function drawStatement(draw: Draw): Statement {
  const { prng, model } = draw;
  const name = prng.pick(names);
  const table = model.sqlTables.get(name);
  if (table === undefined) return create(draw, name);
  if (prng.chance(0.1)) return guard(draw, name, table);
  return (
    prng.chance(0.05) ? clear : prng.chance(0.15) ? switchTrigger : prng.chance(0.5) ? alter : write
  )(draw, name, table);
}

/** Draws a transaction of up to three statements and some notifications. It may mix writes and DDL, and may be invalid. */
export function drawSql(draw: Draw): Statement {
  const statements: Statement[] = [];
  let model: Model | string = draw.model;
  for (let left = draw.prng.between(1, 3); left > 0 && typeof model !== 'string'; left--) {
    const statement = drawStatement({ ...draw, model });
    if (draw.prng.chance(0.3)) statements.push(notify(draw));
    statements.push(statement);
    model = applied(model, (copy) => statement.apply(copy), false);
  }
  return {
    text: statements.map(({ text }) => text).join('; '),
    payloads: [...new Set(statements.flatMap(({ payloads = [] }) => payloads))],
    apply(copy) {
      const pending = new Set<string>();
      for (const statement of statements) {
        statement.apply(copy);
        mustHold(copy, false);
        for (const [name, table] of copy.sqlTables) if (violatesDeferred(table)) pending.add(name);
        const changed = /^(?:ALTER TABLE|DROP TABLE|TRUNCATE) (\w+)/.exec(statement.text)?.[1];
        refuseUnless(!pending.has(changed!), `${changed} has a pending check`);
      }
    },
  };
}
