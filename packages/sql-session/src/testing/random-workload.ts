// Random tables, indexes and queries that are large enough for plans to matter. See `rows-read.ts`.

import type { Prng } from '@themisdb/base';
import { tryFormatIso } from '@themisdb/protocol';
import type { Workload } from './rows-read.ts';

interface Column {
  readonly name: string;
  readonly type: 'int' | 'text' | 'date' | 'numeric';
  /** The values are the numbers below this one, converted to the type. */
  readonly values: number;
  /** The number for row `i`. */
  readonly formula: string;
  readonly isNullable: boolean;
}

interface Index {
  readonly columns: readonly Column[];
  readonly directions: readonly string[];
  /** `@` stands for the table. */
  readonly predicate: string | undefined;
}

interface Table {
  readonly name: string;
  readonly rows: number;
  /** The first is `id`, and the second refers to the previous table. */
  readonly columns: readonly Column[];
  readonly indexes: readonly Index[];
}

const directions = ['', '', '', ' DESC', ' DESC', ' NULLS FIRST', ' DESC NULLS LAST'];

export function randomWorkload(prng: Prng): Workload {
  const sizes = [prng.between(50, 500), prng.between(1500, 2500), prng.between(3000, 5000)];
  const tables = randomTables(sizes, prng);
  return {
    setup: tables.flatMap(definitionOf),
    queries: Array.from({ length: 200 }, () => randomQuery(tables, prng)),
  };
}

/** Pages of whole rows with their related rows, as ORMs ask for them. */
export function randomPages(prng: Prng): Workload {
  const tables = randomTables([30, 300, 600], prng);
  const children = `CREATE FUNCTION children(int) RETURNS bigint STABLE LANGUAGE plpgsql
    AS 'BEGIN RETURN (SELECT count(*) FROM t1 WHERE parent = $1); END'`;
  return {
    setup: [...tables.flatMap(definitionOf), children],
    queries: Array.from({ length: 60 }, () => randomPage(tables, prng)),
  };
}

function randomTables(sizes: readonly number[], prng: Prng): Table[] {
  return sizes.map((rows, n) => randomTable(`t${n}`, rows, sizes[n - 1] ?? 10, prng));
}

function randomTable(name: string, rows: number, parents: number, prng: Prng): Table {
  const noise = (): string =>
    `(i::bigint * i * ${prng.between(3, 999)} + i * ${prng.between(1000, 99_999)}) % 1000003`;
  const column = (label: string, type: Column['type'], values: number): Column => {
    const uniform = `${noise()} % ${values}`;
    const skewed = `CASE WHEN ${noise()} % 40 = 0 THEN ${uniform} ELSE 0 END`;
    const number = prng.pick([uniform, uniform, skewed, `i * ${values} / ${rows}`]);
    const isNullable = prng.chance(0.5);
    const formula = isNullable
      ? `CASE WHEN ${noise()} % 100 >= ${prng.pick([1, 20, 95])} THEN ${number} END`
      : number;
    return { name: label, type, values, formula, isNullable };
  };
  const columns: Column[] = [
    { name: 'id', type: 'int', values: rows, formula: 'i', isNullable: false },
    column('parent', 'int', parents),
    ...['a', 'b', 'c', 'd'].map((label) =>
      column(
        label,
        prng.pick(['int', 'text', 'date', 'numeric'] as const),
        prng.pick([3, 30, 500, 9000]),
      ),
    ),
  ];
  const indexes = Array.from({ length: 5 }, (_, n): Index => {
    const more = Array.from({ length: prng.pick([0, 0, 1, 1, 2]) }, () => prng.pick(columns));
    const keys = [...new Set([n === 0 ? columns[1]! : prng.pick(columns.slice(1)), ...more])];
    const predicate = n > 0 && prng.chance(0.25) ? randomTest(prng.pick(columns), prng) : undefined;
    return { columns: keys, directions: keys.map(() => prng.pick(directions)), predicate };
  });
  return { name, rows, columns, indexes };
}

function definitionOf({ name, rows, columns, indexes }: Table): string[] {
  const declared = columns.map(
    (each) => `${each.name} ${each.type}${each.isNullable ? '' : ' NOT NULL'}`,
  );
  const values = columns.map(({ type, formula }) =>
    type === 'text'
      ? `'v' || (10000 + ${formula})`
      : type === 'date'
        ? `date '1970-01-01' + (${formula})::int`
        : formula,
  );
  return [
    `CREATE TABLE ${name} (${declared.join(', ')}, PRIMARY KEY (id))`,
    ...indexes.map((index) => {
      const keys = index.columns.map((each, i) => each.name + index.directions[i]!);
      const where =
        index.predicate === undefined ? '' : ` WHERE ${index.predicate.replace(/@\.|[«»]/g, '')}`;
      return `CREATE INDEX ON ${name} (${keys.join(', ')})${where}`;
    }),
    `INSERT INTO ${name} SELECT ${values.join(', ')} FROM generate_series(0, ${rows - 1}) i`,
  ];
}

function literalOf({ type }: Column, number: number): string {
  if (type === 'date') return `«'${tryFormatIso(number * 86_400_000)!.slice(0, 10)}'»`;
  return type === 'text' ? `«'v${10_000 + number}'»` : `«${number}»`;
}

function randomValue(column: Column, prng: Prng): string {
  return literalOf(column, prng.chance(0.1) ? 0 : prng.between(0, column.values - 1));
}

function randomTest(column: Column, prng: Prng): string {
  const value = (): string => randomValue(column, prng);
  const start = prng.between(0, column.values);
  return `@.${column.name} ${prng.pick([
    `= ${value()}`,
    `= ${value()}`,
    `IN (${value()}, ${value()}, ${value()})`,
    `${prng.pick(['<', '<=', '>', '>=', '<>'])} ${value()}`,
    `BETWEEN ${literalOf(column, start)} AND ${literalOf(column, start + prng.between(0, 20))}`,
    prng.pick(['IS NULL', 'IS NOT NULL']),
    column.type === 'text' ? `LIKE ${value().replace(/.'»/, "%'»")}` : `> ${value()}`,
  ])}`;
}

/** A condition and an order that mostly suit one of the table's indexes. */
function randomUse(table: Table, prng: Prng): { where: string; keys: string[]; order: string } {
  const index = prng.pick(table.indexes);
  const fixed = prng.between(0, index.columns.length - 1);
  const free = prng.chance(0.85) ? index.columns.slice(fixed) : [prng.pick(table.columns)];
  const any = (): string => randomTest(prng.pick(table.columns), prng);
  const keyset = `(${free.map(({ name }) => `@.${name}`).join(', ')}) ${prng.pick(['<', '>', '>='])} (${free.map((each) => randomValue(each, prng)).join(', ')})`;
  const tests = [
    ...index.columns.slice(0, fixed).map((each) => `@.${each.name} = ${randomValue(each, prng)}`),
    ...(index.predicate !== undefined && prng.chance(0.8) ? [index.predicate] : []),
    ...(prng.chance(0.7) ? [prng.chance(0.2) ? keyset : randomTest(free[0]!, prng)] : []),
    ...(prng.chance(0.3) ? [prng.chance(0.3) ? `(${any()} OR ${any()})` : any()] : []),
  ];
  const keys = [...free.map(({ name }) => name), ...(prng.chance(0.3) ? ['id'] : [])].map(
    (name) => `${table.name}.${name}`,
  );
  const given = prng.chance(0.7) ? index.directions.slice(fixed) : [];
  return {
    where: tests.join(' AND ').replaceAll('@', table.name) || 'true',
    keys,
    order: keys.map((key, i) => key + (given[i] ?? prng.pick(directions))).join(', '),
  };
}

function randomQuery(tables: readonly Table[], prng: Prng): string {
  const at = prng.between(1, 2);
  const pair = [tables[at]!, tables[at - 1]!];
  const link = `${pair[0]!.name}.parent = ${pair[1]!.name}.id`;
  const isChild = prng.chance(0.7);
  const [main, other] = (isChild ? pair : pair.toReversed()) as [Table, Table];
  const [own, theirs] = isChild ? ['parent', 'id'] : ['id', 'parent'];
  const { where, keys, order } = randomUse(main, prng);
  const joined = prng.chance(0.6) ? randomUse(other, prng).where : 'true';
  const from = prng.pick([
    ...Array.from({ length: 4 }, () => `${main.name} WHERE`),
    `${other.name} JOIN ${main.name} ON ${link} WHERE ${joined} AND`,
    `${main.name} LEFT JOIN ${other.name} ON ${link} WHERE ${joined} AND`,
    `${main.name} LEFT JOIN ${other.name} ON ${link} AND ${joined} WHERE`,
    `${main.name} WHERE ${prng.pick(['', '', 'NOT '])}EXISTS (SELECT 1 FROM ${other.name} WHERE ${link} AND ${joined}) AND`,
    `${main.name} WHERE ${main.name}.${own} IN (SELECT ${other.name}.${theirs} FROM ${other.name} WHERE ${joined}) AND`,
    `t0 JOIN t1 ON t1.parent = t0.id JOIN t2 ON t2.parent = t1.id WHERE ${joined} AND`,
  ]);
  const [source, list] = [`FROM ${from} ${where}`, keys.join(', ')];
  // Rows that tie may come in any order, so a page shows only its sort keys.
  const page = `ORDER BY ${order} LIMIT «${prng.pick([1, 10, 50])}»${prng.chance(0.2) ? ' OFFSET «30»' : ''}`;
  return prng.pick([
    ...Array.from({ length: 4 }, () => `SELECT ${list} ${source} ${page}`),
    `SELECT ${main.name}.id ${source}`,
    `SELECT count(*) ${source}`,
    `SELECT ${prng.pick([`min(${keys[0]})`, `max(${keys[0]})`, `min(${keys[0]}), max(${keys[0]})`])} ${source}`,
    prng.pick([
      `SELECT ${list}, count(*) ${source} GROUP BY ${list} ${page}`,
      `SELECT EXISTS (SELECT 1 ${source})`,
    ]),
  ]);
}

/** A page of `t1`, whose parents are in `t0` and whose children are in `t2`. */
function randomPage(tables: readonly Table[], prng: Prng): string {
  const [parents, own, children] = tables as [Table, Table, Table];
  const test = ({ name, columns }: Table): string =>
    prng.chance(0.3) ? 'true' : randomTest(prng.pick(columns), prng).replace('@', name);
  const not = (): string => prng.pick(['', '', 'NOT ']);
  const child = `t2.parent = t1.id AND ${test(children)}`;
  const where = prng.pick([
    test(own),
    randomUse(own, prng).where,
    `t1.parent IN (SELECT id FROM t0 WHERE ${test(parents)})`,
    `${test(own)} OR ${not()}EXISTS (SELECT FROM t2 WHERE ${child})`,
    `${test(own)} OR t1.id ${not()}IN (SELECT parent FROM t2 WHERE ${test(children)})`,
    `children(t1.parent) > «${prng.between(0, 12)}»`,
  ]);
  const limit = `LIMIT «${prng.pick([0, 1, 1, 1, 2])}»`;
  const lateral = (query: string): string =>
    `SELECT t1.*, more.* FROM t1 LEFT JOIN LATERAL (${query}) more ON true WHERE (${where})`;
  const rows = prng.pick([
    `SELECT * FROM t1 WHERE ${where}`,
    `SELECT t1.*, children(parent), (SELECT max(b) FROM t2 WHERE ${child}) FROM t1 WHERE ${where}`,
    lateral(`SELECT a AS x FROM t0 WHERE id = t1.parent AND ${test(parents)} ${limit}`),
    lateral(`SELECT id AS x FROM t2 WHERE ${child} ORDER BY c, id LIMIT «1»`),
    lateral(`SELECT count(*) AS x FROM (SELECT FROM t2 WHERE ${child} ${limit}) few`),
    `SELECT t1.*, count(t2.a) FROM t1 LEFT JOIN t2 ON ${child} WHERE ${where} GROUP BY t1.id`,
    `SELECT DISTINCT t1.*, t0.a AS x FROM t1 JOIN t0 ON t0.id = t1.parent WHERE ${where}`,
    `SELECT DISTINCT t1.* FROM t1 JOIN t2 ON ${child} WHERE ${where}`,
    `SELECT t1.* FROM t1 LEFT JOIN t2 ON ${child} WHERE t2.id IS NULL AND (${where})`,
  ]);
  const order = `${randomUse(own, prng).order}, t1.id`;
  const offset = prng.pick([0, 0, 3, 40, 1000]);
  return `${rows} ORDER BY ${order} LIMIT «${prng.pick([1, 5, 20])}» OFFSET «${offset}»`;
}
