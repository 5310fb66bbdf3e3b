import type { Prng } from '@themisdb/base';

/** The tables that `randomSelect` reads. They differ in their keys and indexes, and have many nulls and duplicates. */
export function randomTables(prng: Prng): string[] {
  const maybe = (value: string): string => (prng.between(0, 4) === 0 ? 'NULL' : value);
  const row = (id: number): string =>
    `(${[id, maybe(`${prng.between(-3, 6)}`), maybe(`${prng.between(0, 40) / 4}`), maybe(`'${pick(prng, words)}'`), maybe(pick(prng, ['true', 'false'])), maybe(`'2026-01-0${prng.between(1, 6)}'`)].join(', ')})`;
  const definitions = [
    ['int PRIMARY KEY', 'numeric(6,2)', 25],
    ['bigint UNIQUE', 'numeric', 18],
    ['smallint', 'float8', 9],
  ] as const;
  return [
    ...definitions.flatMap(([id, number, rows], t) => [
      `CREATE TABLE t${t} (id ${id}, i int, n ${number}, s text, b bool, d date)`,
      `INSERT INTO t${t} VALUES ${Array.from({ length: rows }, (_, n) => row(n)).join(', ')}`,
    ]),
    ...['t0 (i)', 't0 (n)', 't1 (s, i)', 't1 (n)', 't2 (d DESC)'].map(
      (index) => `CREATE INDEX ON ${index}`,
    ),
  ];
}

/** The columns that a row needs in each model, and their values. */
const models = [
  ['document', '', '_key', 'id::text'],
  ['edge', '', '_from, _to', "'v/' || id, 'v/0'"],
  ['vector', 'embedding vector(2)', 'embedding', 'ARRAY[id, 1]::vector'],
  ['timeseries', '', 'time, value', 'to_timestamp(id), 0'],
] as const;

/** Translates a statement of `randomTables`, so that each table is a view of a collection of another model. */
export function inOtherModels(statement: string, first: number): string[] {
  const [, verb, t, rest] =
    /^(CREATE TABLE|INSERT INTO|CREATE INDEX ON) t(\d) (.*)$/.exec(statement) ?? [];
  if (verb === undefined) return [statement];
  const [method, declared, own, values] = models[(first + Number(t)) % models.length]!;
  const isSeries = method === 'timeseries';
  const names = 'id, i, n, s, b, d';
  if (verb === 'CREATE INDEX ON') return [`${verb} m${t} ${rest}`];
  if (verb === 'INSERT INTO')
    return [
      `${verb} m${t} (${own}, ${names}) SELECT ${values}, ${isSeries ? names.replace(/\w+/g, '$&::text') : names} FROM (${rest}) v (${names})`,
    ];
  // `n` and `s` stay attributes, as that does not change the types of the results.
  const list = `id::${rest!.split(/\W/)[2]}, i::int, n${isSeries ? '::numeric' : ''}, s, b::bool, d::date`;
  return [
    `${verb} m${t} (${declared}) USING ${method}`,
    `CREATE VIEW t${t} AS SELECT ${list} FROM m${t}`,
  ];
}

const words = ['', 'a', 'ab', 'B', 'b', 'é'];

function pick<Item>(prng: Prng, items: readonly Item[]): Item {
  return items[prng.between(0, items.length - 1)]!;
}

/** A random query with joins, subqueries, grouping and set operations, whose result does not depend on the plan. */
export function randomSelect(prng: Prng): string {
  return new Generator(prng).top();
}

type Kind = 'i' | 'n' | 's' | 'b' | 'd';

class Generator {
  readonly #prng: Prng;
  #aliases = 0;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  #one(...choices: readonly (() => string)[]): string {
    return pick(this.#prng, choices)();
  }

  #pick(...items: readonly string[]): string {
    return pick(this.#prng, items);
  }

  top(): string {
    const kinds = [pick(this.#prng, ['i', 's', 'b', 'd'] as const), 'i'] as const;
    const select = (): string => this.#select(kinds, [], 3);
    const body = this.#one(
      select,
      select,
      () =>
        `(${select()}) ${this.#pick('UNION', 'INTERSECT', 'EXCEPT')} ${this.#pick('', 'ALL')} (${select()})`,
    );
    const order = (n: number): string =>
      `${n} ${this.#pick('', 'DESC')} ${this.#pick('', 'NULLS FIRST', 'NULLS LAST')}`;
    return this.#one(
      () => body,
      () =>
        `${body} ORDER BY ${order(1)}, ${order(2)} LIMIT ${this.#prng.between(0, 9)} OFFSET ${this.#prng.between(0, 2)}`,
    );
  }

  #select(kinds: readonly Kind[], outer: readonly string[], depth: number): string {
    const [from, own] = this.#from(outer, depth);
    const tables = [...own, ...own, ...outer];
    const rest = `FROM ${from} ${this.#one(
      () => '',
      () => `WHERE ${this.#value('b', tables, depth)}`,
      () => `WHERE ${this.#value('b', tables, depth)}`,
    )}`;
    const values = (): string[] => kinds.map((kind) => this.#value(kind, tables, depth - 1));
    const windowed = (): string =>
      `${this.#pick('rank()', 'count(*)', `sum(${own[0]}.i)`)} OVER (PARTITION BY ${own[0]}.b ORDER BY ${own.at(-1)}.i ${this.#pick('', 'DESC', 'RANGE 2 PRECEDING', 'GROUPS BETWEEN 1 PRECEDING AND 1 FOLLOWING EXCLUDE TIES')})`;
    return this.#one(
      () => `SELECT ${values().join(', ')} ${rest}`,
      () => `SELECT ${values().join(', ')} ${rest}`,
      () => `SELECT DISTINCT ${values().join(', ')} ${rest}`,
      () =>
        `SELECT ${values()
          .map((value, i) => (kinds[i] === 'i' ? windowed() : value))
          .join(', ')} ${rest}`,
      () => {
        const group = this.#pick(
          '',
          `GROUP BY ${own[0]}.${kinds[0]}`,
          `GROUP BY ${own[0]}.${kinds[0]}, ${own.at(-1)}.n HAVING count(*) > 1`,
        );
        const list = kinds.map((kind, i) =>
          i === 0 && group !== '' ? `${own[0]}.${kind}` : this.#aggregate(kind, own),
        );
        return `SELECT ${list.join(', ')} ${rest} ${group}`;
      },
    );
  }

  #aggregate(kind: Kind, tables: readonly string[]): string {
    const value = this.#value(kind, tables, 1);
    const filter = this.#one(
      () => '',
      () => '',
      () => ` FILTER (WHERE ${this.#value('b', tables, 1)})`,
    );
    const names =
      kind === 'i'
        ? ['sum', 'count', 'min']
        : kind === 'b'
          ? ['bool_and', 'bool_or']
          : ['min', 'max'];
    return `${this.#pick(...names)}(${this.#pick('', 'DISTINCT ')}${value})${filter}`;
  }

  #from(outer: readonly string[], depth: number): [string, string[]] {
    const item = (): [string, string] => {
      const alias = `a${++this.#aliases}`;
      const table = (): string => `t${this.#prng.between(0, 2)}`;
      const derived = (): string =>
        `(SELECT ${this.#pick('', 'DISTINCT')} id, coalesce(i, 1) AS i, n, ${this.#pick('s', "'a'::text AS s")}, b, d FROM ${table()} x WHERE ${this.#value('b', ['x', ...outer], 1)})`;
      return [`${this.#one(table, table, table, derived)} ${alias}`, alias];
    };
    const [source, first] = item();
    let from = source;
    const tables = [first];
    for (let joins = this.#prng.between(0, depth - 1); joins > 0; joins--) {
      const [right, alias] = item();
      const kind = this.#pick('JOIN', 'JOIN', 'LEFT JOIN', 'LEFT JOIN', 'RIGHT JOIN', 'FULL JOIN');
      const [a, b] = pick(this.#prng, [
        ['id', 'i'],
        ['i', 'id'],
        ['i', 'i'],
        ['s', 's'],
        ['n', 'n'],
        ['id', 'n'],
      ] as const);
      const equality = `${alias}.${a} = ${this.#pick(...tables)}.${b}`;
      tables.push(alias);
      from += ` ${kind} ${right} ON ${this.#one(
        () => equality,
        () => `${equality} AND ${this.#value('b', tables, 1)}`,
      )}`;
    }
    return [from, tables];
  }

  #value(kind: Kind, tables: readonly string[], depth: number): string {
    const column = (): string =>
      `${this.#pick(...tables)}.${kind === 'i' ? this.#pick('i', 'id') : kind}`;
    if (depth <= 0) return this.#one(column, column, () => this.#literal(kind));
    const of = (each: Kind = kind): string => this.#value(each, tables, depth - 1);
    const generic = [
      column,
      () => `coalesce(${of()}, ${of()})`,
      () =>
        `CASE WHEN ${of('b')} THEN ${of()} ${this.#one(
          () => '',
          () => `ELSE ${of()}`,
        )} END`,
      () => `nullif(${of()}, ${of()})`,
    ];
    if (kind === 'i')
      return this.#one(
        ...generic,
        () => `(${of()} ${this.#pick('+', '-', '*')} ${of()})`,
        () => `length(${of('s')})`,
        () => `(SELECT count(*) FROM t2 x WHERE x.i < ${column()})`,
      );
    if (kind === 's')
      return this.#one(
        ...generic,
        () => `(${of()} || ${of()})`,
        () => `greatest(${of()}, ${of()})`,
      );
    if (kind !== 'b')
      return this.#one(...generic, column, () => `(${of()} + ${this.#prng.between(0, 2)})`);
    const other = pick(this.#prng, ['i', 'i', 'n', 's', 'd'] as const);
    const plain = (): string => this.#value(other, tables, 0);
    const operator = (): string => this.#pick('=', '<>', '<', '<=', '>', '>=');
    const not = (): string => this.#pick('', 'NOT ');
    const subquery = (): string =>
      `(${this.#select([other === 'n' ? 'i' : other], tables, Math.min(depth - 1, 1))})`;
    return this.#one(
      () => `(${of(other)} ${operator()} ${of(other)})`,
      () => `(${plain()} ${operator()} ${plain()})`,
      () => `(${of()} AND ${of()})`,
      () => `(${of()} OR ${of()})`,
      () => `(NOT ${of()})`,
      () => `(${of(other)} IS ${not()}NULL)`,
      () => `(${of()} IS ${not()}${this.#pick('TRUE', 'FALSE')})`,
      () => `(${plain()} IS ${not()}DISTINCT FROM ${plain()})`,
      () => `(${plain()} ${not()}BETWEEN ${plain()} AND ${plain()})`,
      () =>
        `(${plain()} ${not()}IN (${plain()}, ${this.#literal(other)}, ${this.#literal(other)}))`,
      () => `(${this.#pick(...tables)}.s ${not()}LIKE '${this.#pick('a%', '_', '%b')}')`,
      () => `(${plain()} ${not()}IN ${subquery()})`,
      () => `(${plain()} ${operator()} ${this.#pick('ANY', 'ALL')} ${subquery()})`,
      () =>
        `(${not()}EXISTS (SELECT FROM t${this.#prng.between(0, 2)} y WHERE y.${other} = ${plain()} AND ${this.#value('b', ['y', ...tables], 1)}))`,
      generic[2]!,
    );
  }

  #literal(kind: Kind): string {
    const types = { i: 'int', n: 'numeric', s: 'text', b: 'bool', d: 'date' };
    if (this.#prng.between(0, 9) === 0) return `NULL::${types[kind]}`;
    if (kind === 'i') return `(${this.#prng.between(-2, 8)})`;
    if (kind === 'n') return `${this.#prng.between(0, 80) / 8}`;
    return `'${kind === 's' ? pick(this.#prng, words) : kind === 'b' ? this.#pick('t', 'f') : `2026-01-0${this.#prng.between(1, 7)}`}'::${types[kind]}`;
  }
}
