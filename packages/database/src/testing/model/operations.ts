// The operations of the model-based test. Each operation is generated at random, and defines both its
// call to the embedded API and its effect on the model. To cover a new feature, add an operation here.

import { objectFrom, type Prng, type Value } from '@themisdb/base';
import { tryFormatIso } from '@themisdb/protocol';
import type { CollectionSpec, ColumnSpec, ForeignKeySpec } from '@themisdb/catalog';
import type { CollectionChange } from '../../collections/collection-change.ts';
import type { Database, DatabaseTransaction } from '../../embedded/types.ts';
import {
  referencesTo,
  refuseUnless,
  removeRow,
  storedAs,
  tableOf,
  type Model,
  type Row,
  type Table,
} from './model.ts';

export interface Operation<Target = Database> {
  readonly text: string;
  run(target: Target): Promise<unknown>;
  /** @throws Refused */
  apply(model: Model): void;
}

export type Write = Operation<DatabaseTransaction>;

export interface Draw {
  readonly prng: Prng;
  readonly model: Model;
  readonly nowMs: number;
}

const names = ['t1', 't2', 't3', 't4', 't5'];
const columnNames = ['a', 'b', 'c', 'd'];
const keys = ['1', '2', '3', '4', 'x'];
const dayMs = 86_400_000;

/** Picks an existing table of one of the given kinds, or else a random table name. */
function pickTable({ prng, model }: Draw, ...kinds: Table['kind'][]): [string, Table | undefined] {
  const found = [...model.tables].filter(
    ([, { kind }]) => kinds.length === 0 || kinds.includes(kind),
  );
  return found.length === 0 ? ['missing', undefined] : prng.pick(found);
}

type Typed = Pick<ColumnSpec, 'type' | 'precision' | 'scale'>;

const types: readonly Typed[] = [
  ...Array.from({ length: 5 }, () => ({ type: 'string' as const })),
  { type: 'int' },
  { type: 'int' },
  { type: 'decimal', precision: 10, scale: 2 },
  { type: 'decimal', precision: 20, scale: 2 },
  { type: 'bytes' },
];

function drawValue(prng: Prng, column: Typed): Value {
  if (column.type === 'int') return prng.between(1, 4);
  if (column.type === 'decimal')
    return storedAs(prng.pick([1, 2, 2.5, -10]), { name: '', ...column })!;
  return prng.pick(column.type === 'bytes' ? ['0a', '0b', '0c', '0d'] : keys);
}

function drawColumn(prng: Prng, name: string): ColumnSpec {
  const type = prng.pick(types);
  return {
    name,
    ...type,
    notNull: prng.chance(0.15),
    unique: prng.chance(0.25),
    ...(prng.chance(0.3) && { default: drawValue(prng, type) }),
  };
}

function drawForeignKey(draw: Draw, columns: readonly ColumnSpec[]): ForeignKeySpec {
  const { prng } = draw;
  const [collection, target] = pickTable(draw, 'relational', 'document');
  const column = target?.columns.find(({ unique }) => unique)?.name;
  return {
    column: prng.pick(columns).name,
    references: { collection, ...(column !== undefined && prng.chance(0.5) && { column }) },
    onDelete: prng.pick(['restrict', 'cascade', 'set null'] as const),
  };
}

function drawRow({ prng, model }: Draw, table: Table | undefined): Row {
  const row: Row = {};
  const columns: readonly ColumnSpec[] =
    table?.kind === 'relational'
      ? table.columns
      : [
          { name: 'a', type: 'string' },
          { name: 'b', type: 'int' },
        ];
  for (const column of columns) if (prng.chance(0.7)) row[column.name] = drawValue(prng, column);
  for (const { column, references } of table?.foreignKeys ?? []) {
    const parents = [...(model.tables.get(references.collection)?.rows ?? [])];
    if (parents.length === 0 || prng.chance(0.2)) continue;
    const [key, parent] = prng.pick(parents);
    row[column] = references.column === undefined ? key : (parent[references.column] ?? key);
  }
  if (table?.kind !== 'edge') return row;
  const vertices = prng.pick(names);
  return { ...row, _from: `${vertices}/1`, _to: `${vertices}/2` };
}

function setRow(model: Model, name: string, key: string, row: Row): void {
  const { kind, rows, columns } = tableOf(model, name);
  // A decimal column accepts both numbers and strings.
  for (const column of columns) {
    const value = row[column.name];
    if (column.type === 'decimal' && value !== undefined)
      row[column.name] = storedAs(value, column) ?? value;
  }
  refuseUnless(kind !== 'timeseries' && (kind !== 'edge' || '_from' in row), 'another model');
  const graphs = [...model.graphs.values()].filter(
    ({ edges }) => kind === 'edge' && edges === name,
  );
  const isAllowed = graphs.some(({ vertices }) => row['_from'] === `${vertices}/1`);
  refuseUnless(
    graphs.length === 0 || isAllowed || rows.get(key)?.['_from'] === row['_from'],
    'no graph',
  );
  rows.set(key, row);
}

/** Draws a put, a patch or a delete, by default on any collection of entities. */
export function drawWrite(
  draw: Draw,
  [name, table] = pickTable(draw, 'relational', 'document', 'edge'),
): Write {
  const { prng } = draw;
  const type = prng.pick(['put', 'put', 'put', 'patch', 'delete'] as const);
  const existing = [...(table?.rows.keys() ?? [])];
  const key = prng.pick(type === 'put' || existing.length === 0 ? keys : existing);
  const row = type === 'delete' ? {} : drawRow(draw, table);
  return {
    text: `${type} ${name}/${key} ${JSON.stringify(row)}`,
    run: (target) => {
      const collection = target.collection<Row>(name);
      return type === 'delete' ? collection.delete(key) : collection[type](key, row);
    },
    apply(model) {
      const { rows, columns } = tableOf(model, name);
      refuseUnless(type === 'put' || rows.has(key), 'the row does not exist');
      if (type === 'delete') return removeRow(model, name, key);
      const defaults = columns.flatMap((column) =>
        column.default === undefined ? [] : [[column.name, column.default] as const],
      );
      setRow(model, name, key, {
        ...(type === 'put' ? Object.fromEntries(defaults) : rows.get(key)),
        ...row,
      });
    },
  };
}

function create(draw: Draw): Operation {
  const { prng, model: now } = draw;
  const free = names.filter((each) => !now.tables.has(each));
  const name = prng.pick(free.length === 0 ? names : free);
  const kind = prng.pick([
    'relational',
    'relational',
    'relational',
    'document',
    'edge',
    'timeseries',
  ] as const);
  const columns = kind === 'relational' ? ['a', 'b'].map((each) => drawColumn(prng, each)) : [];
  const foreignKeys =
    columns.length > 0 && now.tables.size > 0 && prng.chance(0.6)
      ? [drawForeignKey(draw, columns)]
      : [];
  const retentionDays = kind === 'timeseries' ? prng.pick([undefined, 1, 30]) : undefined;
  const isEncrypted = kind === 'document' && prng.chance(0.5);
  const spec: CollectionSpec = {
    name,
    ...(kind === 'edge' ? { type: kind } : { model: kind }),
    ...(kind === 'relational' && { columns, foreignKeys }),
    ...(retentionDays !== undefined && { retention: `P${retentionDays}D` }),
    ...(isEncrypted && { encryption: { fields: { a: ['equality'] } } }),
  };
  return {
    text: `create ${JSON.stringify(spec)}`,
    run: (database) => database.createCollection(spec),
    apply({ tables }) {
      refuseUnless(!tables.has(name), 'the name is taken');
      const declared = structuredClone({ kind, columns, foreignKeys, retentionDays, isEncrypted });
      tables.set(name, { ...declared, required: undefined, indexes: new Map(), rows: new Map() });
    },
  };
}

function clear(draw: Draw): Operation {
  const [name] = pickTable(draw);
  const type = draw.prng.pick(['truncate', 'drop'] as const);
  return {
    text: `${type} ${name}`,
    run: (database) => database.collection(name)[type](),
    apply(model) {
      refuseUnless(
        referencesTo(model, name).every(([from]) => from === name),
        'it is referenced',
      );
      tableOf(model, name).rows.clear();
      if (type === 'drop') model.tables.delete(name);
    },
  };
}

function index(draw: Draw): Operation {
  const { prng } = draw;
  const [name, table] = pickTable(draw, 'relational', 'document');
  const [field, unique] = [prng.pick(['a', 'b', 'c']), prng.chance(0.5)];
  const isExpression = table?.isEncrypted === false && prng.chance(0.4);
  const [existing] = table?.indexes.keys() ?? [];
  if (existing !== undefined)
    return {
      text: `drop index ${name}.${existing}`,
      run: (database) => database.collection(name).dropIndex(existing),
      apply: (model) =>
        refuseUnless(tableOf(model, name).indexes.delete(existing), 'no such index'),
    };
  // `storedValues` makes this index differ from the implicit indexes of unique and foreign key columns.
  const spec = {
    name: 'extra',
    type: 'persistent',
    fields: [isExpression ? `NOT_NULL(${field})` : field],
    unique,
    sparse: true,
    global: !unique && field !== 'a',
    storedValues: ['_key'],
  };
  return {
    text: `create index ${name} ${JSON.stringify({ field, unique, isExpression, global: spec.global })}`,
    run: (database) => database.collection(name).createIndex(spec),
    apply: (model) =>
      void tableOf(model, name).indexes.set(spec.name, { field, unique, isExpression }),
  };
}

function alteration(
  name: string,
  change: CollectionChange,
  apply: (table: Table, model: Model) => void,
): Operation {
  return {
    text: `alter ${name} ${JSON.stringify(change)}`,
    run: (database) => database.collection(name).alter(change),
    apply: (model) => apply(tableOf(model, name), model),
  };
}

/** Adds a column, or replaces its declaration. */
function declareColumn(draw: Draw): Operation {
  const [name, drawn] = pickTable(draw, 'relational');
  const column = drawColumn(draw.prng, draw.prng.pick(columnNames));
  const known = drawn?.columns ?? [];
  const old = known.find((each) => each.name === column.name);
  const columns = old === undefined ? [...known, column] : known.with(known.indexOf(old), column);
  return alteration(name, { columns }, (table, model) => {
    table.columns = structuredClone(columns);
    const isReferenced = referencesTo(model, name).some(
      ([from, , key]) => from !== name && key.references.column === column.name,
    );
    const isSameType = old?.type === column.type && old.precision === column.precision;
    refuseUnless(!isReferenced || isSameType, 'it is referenced');
    refuseUnless(old?.type !== 'bytes' || /bytes|string/.test(column.type), 'bytes are no numbers');
    for (const row of table.rows.values()) {
      const value = old === undefined ? column.default : row[column.name];
      if (value === undefined) continue;
      const converted = storedAs(value, column);
      refuseUnless(converted !== undefined, 'it has another type');
      row[column.name] = converted;
    }
  });
}

function dropColumn(draw: Draw): Operation {
  const [name] = pickTable(draw, 'relational');
  const column = draw.prng.pick(columnNames);
  return alteration(name, { dropColumns: [column] }, (table) => {
    refuseUnless(
      table.columns.some((each) => each.name === column),
      'no such column',
    );
    table.columns = table.columns.filter((each) => each.name !== column);
    table.foreignKeys = table.foreignKeys.filter((key) => key.column !== column);
    for (const [each, { field }] of table.indexes) if (field === column) table.indexes.delete(each);
    for (const row of table.rows.values()) delete row[column];
  });
}

function renameColumn(draw: Draw): Operation {
  const [name] = pickTable(draw, 'relational');
  const [from, to] = draw.prng.shuffle([...columnNames]) as [string, string];
  const renamed = (column: string): string => (column === from ? to : column);
  return alteration(name, { renameColumns: { [from]: to } }, (table, model) => {
    refuseUnless(
      table.columns.some((each) => each.name === from),
      'no such column',
    );
    table.columns = table.columns.map((each) => ({ ...each, name: renamed(each.name) }));
    for (const key of table.foreignKeys) Object.assign(key, { column: renamed(key.column) });
    for (const [, , { references }] of referencesTo(model, name))
      if (references.column === from) Object.assign(references, { column: to });
    for (const each of table.indexes.values()) each.field = renamed(each.field);
    for (const [key, row] of table.rows)
      table.rows.set(
        key,
        Object.fromEntries(Object.entries(row).map(([column, value]) => [renamed(column), value])),
      );
  });
}

function rename(draw: Draw): Operation {
  const [name] = pickTable(draw);
  const to = draw.prng.pick(names.filter((each) => each !== name));
  return alteration(name, { name: to }, (table, model) => {
    refuseUnless(!model.tables.has(to), 'the name is taken');
    refuseUnless(
      ![...model.graphs.values()].flatMap(Object.values).includes(name),
      'a graph names it',
    );
    for (const [, , { references }] of referencesTo(model, name))
      Object.assign(references, { collection: to });
    model.tables.delete(name);
    model.tables.set(to, table);
  });
}

function declareForeignKeys(draw: Draw): Operation {
  const [name, drawn] = pickTable(draw, 'relational');
  const foreignKeys =
    drawn === undefined || draw.prng.chance(0.2) ? [] : [drawForeignKey(draw, drawn.columns)];
  return alteration(
    name,
    { foreignKeys },
    (table) => (table.foreignKeys = structuredClone(foreignKeys)),
  );
}

function declareSchema(draw: Draw): Operation {
  const [name] = pickTable(draw, 'document');
  const required = draw.prng.pick([undefined, 'a', 'b']);
  const schema =
    required === undefined
      ? null
      : ({ rule: objectFrom({ required: [required] }), level: 'strict' } as const);
  return alteration(name, { schema }, (table) => (table.required = required));
}

/** Points are never close to the end of a retention period, so simulated time does not expire any. */
function isKept({ retentionDays = Infinity }: Table, time: number, nowMs: number): boolean {
  return time > nowMs - retentionDays * dayMs;
}

function declareRetention(draw: Draw): Operation {
  const [name] = pickTable(draw, 'timeseries');
  const days = draw.prng.pick([undefined, 1, 30]);
  return alteration(name, { retention: days === undefined ? null : `P${days}D` }, (table) => {
    table.retentionDays = days;
    for (const time of table.rows.keys())
      if (!isKept(table, Number(time), draw.nowMs)) table.rows.delete(time);
  });
}

function putPoint(draw: Draw): Operation {
  const { prng, nowMs } = draw;
  const [name] = pickTable(draw, 'timeseries');
  const time = Math.floor(prng.pick([19 * dayMs, nowMs - 5 * dayMs, nowMs]));
  const point = { time: tryFormatIso(time), value: prng.below(9) };
  return {
    text: `insert ${JSON.stringify(point)} into ${name}`,
    run: (database) => database.query('INSERT @point INTO @@name', { point, '@name': name }).all(),
    apply(model) {
      const table = tableOf(model, name);
      refuseUnless(isKept(table, time, nowMs), 'it has expired');
      table.rows.set(String(time), { value: point.value });
    },
  };
}

function graph(draw: Draw): Operation {
  const [[edges], [vertices]] = [
    pickTable(draw, 'edge'),
    pickTable(draw, 'document', 'relational'),
  ];
  if (draw.model.graphs.size > 0 || edges === 'missing' || vertices === 'missing')
    return {
      text: 'drop graph',
      run: (database) => database.dropGraph('g'),
      apply: ({ graphs }) => refuseUnless(graphs.delete('g'), 'no such graph'),
    };
  const edgeDefinitions = [{ collection: edges, from: [vertices], to: [vertices] }];
  return {
    text: `create graph of ${edges} and ${vertices}`,
    run: (database) => database.createGraph({ name: 'g', edgeDefinitions }),
    apply: ({ graphs }) => void graphs.set('g', { edges, vertices }),
  };
}

function dropNamespace(draw: Draw): Operation {
  // Dropping the namespace is kept rare, because the run then has to rebuild all its data.
  if (draw.prng.chance(0.7)) return graph(draw);
  return {
    text: 'drop namespace',
    run: (database) => database.dropNamespace(),
    apply({ tables, sqlTables, graphs }) {
      sqlTables.clear();
      tables.clear();
      graphs.clear();
    },
  };
}

const changes = [
  create,
  create,
  clear,
  index,
  index,
  declareColumn,
  declareColumn,
  dropColumn,
  renameColumn,
  rename,
  declareForeignKeys,
  declareForeignKeys,
  declareSchema,
  declareRetention,
  graph,
  dropNamespace,
];

/** Generates a random schema change, which may be invalid. */
export function drawSchemaChange(draw: Draw): Operation {
  return (draw.model.tables.size < 3 ? create : draw.prng.pick(changes))(draw);
}

/** Draws a single write of an entity or a point. */
export function drawDataChange(draw: Draw): Operation {
  return pickTable(draw)[1]?.kind === 'timeseries' ? putPoint(draw) : drawWrite(draw);
}
