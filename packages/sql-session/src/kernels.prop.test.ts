import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { longTest, sampleByEffort, seedsByEffort } from '@themisdb/testing/effort';
import { TestConnection } from './testing/sql-connection.ts';

// Every operation that has a kernel must give the same results and errors for vectors as for rows.

interface Family {
  readonly types: readonly string[];
  readonly common: (prng: Prng) => string | number;
  readonly edges: readonly string[];
  /** Over the columns `a` and `b`, and the constant `$`. */
  readonly expressions: string;
  readonly aggregates?: string;
}

const arithmetic =
  'a + b; a - $; a * b; a / nullif(b, 0); $ / a; a::int2; a::int8; a::float8; -a; abs(a)';
const quotients =
  'round(a::numeric / nullif(b, 0), 1); floor(a / -2.5); ceil(a / 0.3); trunc(a / 7.0, 2); round(a / 4.0); round(1.0 / a)';
const dateOf = (prng: Prng): string =>
  `${prng.between(1890, 2110)}-${prng.between(1, 12)}-${prng.between(1, 28)}`;
const each = (words: string, pattern: string): string =>
  words
    .split(' ')
    .map((word) => pattern.replace('#', word))
    .join('; ');

const intervals = [
  '#',
  'extract(epoch FROM #)',
  "date_part('epoch', #)",
  'extract(day FROM #)',
  "# < '-1 year 1 hour'",
]
  .map((text) => `CASE WHEN id < 85 THEN ${text.replace('#', 'a::timestamp - b::timestamp')} END`)
  .join('; ');

const families: readonly Family[] = [
  {
    types: ['int4', 'int8'],
    common: (prng) => prng.between(-50, 50),
    edges: ['2147483647', '-2147483648', '0'],
    expressions: `${arithmetic}; ${quotients}; gcd(a % 2, b % 2); a % 7; a % -3; CASE WHEN b % 2 <> 0 THEN 9 / (b % 2) END; a::int8 * b * 3; a * 1.5; a < 2.5`,
    aggregates: 'sum(a), avg(a), sum(a::int8 * b), stddev(a)',
  },
  {
    types: ['float8'],
    common: (prng) => prng.between(-500, 500) / 10,
    edges: ['NaN', 'Infinity', '-Infinity', '-0', '0', '1e308', '1e-300'],
    expressions: `${arithmetic}; ${each('floor ceil trunc abs sqrt ln sin cos', '#(a)')}; sqrt(abs(a))`,
    aggregates: 'round(sum(a)::numeric, 6), round(avg(a)::numeric, 6)',
  },
  {
    types: ['numeric(15,2)', 'numeric(30,4)', 'numeric'],
    common: (prng) => prng.between(-5000, 5000) / 100,
    edges: ['NaN', '9999999999999.99', '-9999999999999.99', '0', '1.50'],
    expressions: `${arithmetic}; ${quotients}; ${each('round trunc floor ceiling', '#(a)')}; ${each('-1 1 4', 'round(a, #)')}; a * 1 > id % 3 / 3.0; a * (1 - b) * (1.001 + a); a > 1.50000000000000000001; a * b < 3`,
    aggregates: 'sum(a), avg(a), sum(a * b), max(a * b), var_pop(a) FILTER (WHERE id < 85)',
  },
  {
    types: ['text', 'char(6)'],
    common: (prng) =>
      Array.from({ length: prng.below(6) }, () => prng.pick(['a', 'b', 'B', ' ', 'é', '😀'])).join(
        '',
      ),
    edges: ['', '%', '_', '\uffff'],
    expressions: `${each('a% %a %a%b% a%a %é% %% _a%', "a LIKE '#'")}; a NOT LIKE '%b%'; starts_with(a, 'a'); length(a); substr(a, 2); substr(a, 0, 3); substring(a, 2, 2); left(a, 2); left(a, -1); a::text; split_part(a, 'é', 2); upper(a); strpos(a, 'b')`,
  },
  {
    types: ['varchar'],
    common: (prng) =>
      Array.from({ length: prng.below(9) }, () => prng.pick('aaaAzZ@{'.split(''))).join(''),
    edges: [''],
    expressions: `${each('1 2 3 -1', "split_part(a, 'aa', #)")}; lower(a); upper(a); strpos(a, 'aa'); position('z' IN a); a ILIKE '%Az%'; a NOT ILIKE 'a%'; right(a, 2); right(a, -2)`,
  },
  {
    types: ['date', 'timestamp', 'timestamptz'],
    common: (prng) =>
      `${dateOf(prng)} ${prng.below(24)}:${prng.below(60)}:${prng.below(60e6) / 1e6}`,
    edges: [
      'infinity',
      '-infinity',
      '0001-01-01 BC',
      '9999-12-31',
      '1799-12-31',
      '2000-02-29 23:59:59.999999',
    ],
    expressions: `${each('year quarter month day dow isodow hour minute week doy epoch', 'extract(# FROM a)')}; ${each('year quarter month week day hour minute second', "date_trunc('#', a)")}; date_part('hour', a); date_part('epoch', a); time_bucket('7 hours', a); date_bin('9 days 1 ms', a, $); a::date; a::timestamp; a::timestamptz; a AT TIME ZONE 'Europe/Berlin'; a + interval '40 days 5 hours'; a - interval '1 month'; a::date - 400; CASE WHEN id < 85 THEN a::date - b::date END; CASE WHEN id < 85 THEN $::date - a::date END; ${each('YYYY-MM IYYY/IW FMDay,HH24 DDD HH24:MI', "to_char(a, '#')")}; ${intervals}`,
  },
];

const forAll = `${each('< <= = <> >= >', 'a # $')}; a < b; $ >= a; a IN ($, $); a NOT IN ($, NULL); a IS NULL; coalesce(a, b); greatest(a, b); least(a, $, b); a < $ AND b > $; a < $ OR b > $; CASE WHEN a < $ THEN b WHEN b < $ THEN $ END`;

function statementsOf(prng: Prng, family: Family, type: string): string[] {
  const constant = (): string => `'${family.common(prng)}'::${type}`;
  const value = (id: number): string =>
    prng.chance(0.1)
      ? 'NULL'
      : id >= 85 && prng.chance(0.3)
        ? `'${prng.pick(family.edges)}'`
        : constant();
  const rows = Array.from({ length: 90 }, (_, id) => `(${id}, ${value(id)}, ${value(id)})`);
  return [
    `CREATE TABLE t (id int PRIMARY KEY, a ${type}, b ${type}); INSERT INTO t VALUES ${rows.join()}`,
    // As keys of groups, the expressions are computed before the vectors become rows.
    ...`${forAll}; ${family.expressions}`
      .split('; ')
      .map(
        (text) => `SELECT id + 0, ${text.replaceAll('$', constant)}, count(*) FROM t GROUP BY 1, 2`,
      ),
    `SELECT id % 3, count(a), min(a), max(a), count(DISTINCT a), ${family.aggregates ?? 0} FROM t GROUP BY 1`,
    'SELECT min(id), count(*) FROM t GROUP BY a',
    'SELECT id % 3, max(a) FILTER (WHERE a < b), count(DISTINCT a) FILTER (WHERE a < b), bool_and(a < b), array_agg(DISTINCT a < b) FROM t GROUP BY 1',
    'SELECT id % 3, percentile_disc(0.4) WITHIN GROUP (ORDER BY a), array_agg(id ORDER BY b DESC, id) FILTER (WHERE a < b) FROM t GROUP BY 1 ORDER BY 1',
    'SELECT id, lag(a) OVER w, lead(a, id % 3, b) OVER w, nth_value(b, 2) OVER w, max(b) OVER w FROM t WINDOW w AS (PARTITION BY id % 4 ORDER BY a, id ROWS 9 PRECEDING)',
    'SELECT id FROM t ORDER BY a DESC, id LIMIT 15',
    'SELECT id FROM t ORDER BY a, b DESC, id OFFSET 70',
    'SELECT id, rank() OVER (PARTITION BY a ORDER BY id % 2), dense_rank() OVER (ORDER BY b), count(*) OVER (ORDER BY a) FROM t',
    'SELECT e, n, count(*) FROM t, unnest(ARRAY[a IS NULL, a < b]) WITH ORDINALITY u (e, n) GROUP BY ROLLUP (1, 2)',
    'SELECT x.id, y.id FROM t x LEFT JOIN t y ON x.a = y.b',
    'SELECT x.id, y.b FROM t x JOIN t y ON x.a = y.a AND x.id <= y.id',
    'SELECT id FROM t x WHERE NOT EXISTS (SELECT FROM t y WHERE x.a = y.a AND x.id <> y.id)',
  ];
}

async function outcomesOf(
  [setup, ...queries]: readonly string[],
  segmentRows: number,
): Promise<Record<string, string>> {
  const outcomes: Record<string, string> = {};
  await withDatabase({ segmentRows }, async ({ open }) => {
    const connection = new TestConnection(open);
    await connection.must(setup!);
    // If several rows fail, any of their errors may be reported.
    for (const query of queries)
      outcomes[query] = (await connection.query(query)).replace(/^ERROR (22|0A).*/, 'invalid');
  });
  return outcomes;
}

const cases = seedsByEffort(1, 2, 4).flatMap((seed) =>
  families.flatMap((family) => family.types.map((type) => ({ seed, family, type }))),
);

test.each(sampleByEffort(cases, 1))(
  'vectors of $type give the results of rows, seed $seed',
  longTest,
  async ({ seed, family, type }) => {
    const statements = statementsOf(new Prng(seed), family, type);
    const byRows = await outcomesOf(statements, 2 ** 30);
    expect(Object.entries(byRows).filter(([, outcome]) => outcome.startsWith('ERROR'))).toEqual([]);
    expect(await outcomesOf(statements, 16)).toEqual(byRows);
  },
);

test.each([
  ['Europe/Berlin', '2026-03-28'],
  ['America/Havana', '2026-10-31'],
  ['America/Sao_Paulo', '2017-10-14'],
  ['Australia/Lord_Howe', '2026-04-03'],
])('times in %s have kernels that agree with rows around the change of %s', async (zone, day) => {
  const parts =
    `${each('month week day hour', "date_trunc('#', a)")}; extract(hour FROM a); a::date; a::timestamp; date_part('epoch', a); to_char(a, 'DD HH24')`.replaceAll(
      ';',
      ',',
    );
  const query = `SELECT ${parts}, count(*) FROM t GROUP BY 1, 2, 3, 4, 5, 6, 7, 8, 9`;
  const setup = `SET timezone = '${zone}'; CREATE TABLE t AS SELECT timestamptz '${day} 09:00' + n * interval '23 min' AS a FROM generate_series(1, 150) n`;
  const outcomes = await outcomesOf([setup, query, `EXPLAIN ANALYZE ${query}`], 50);
  expect(outcomes).toMatchObject(await outcomesOf([setup, query], 2 ** 30));
  expect(Object.values(outcomes).join()).not.toMatch(/without Kernel|ERROR|invalid/);
});

test('a semi-join tests only a few pairs for each row, although all rows have one key', () =>
  withDatabase({}, async ({ open }) => {
    const connection = new TestConnection(open);
    await connection.must('CREATE TABLE t AS SELECT n, 0 AS k FROM generate_series(1, 300) n');
    const query =
      'SELECT count(*) FROM t x WHERE EXISTS (SELECT FROM t y WHERE x.k = y.k AND gcd(x.n, y.n + 1) = 1)';
    expect(await connection.query(query)).toBe('300');
    const plan = await connection.query(`EXPLAIN ANALYZE ${query}`);
    expect(Number(/without Kernel: (\d+)/.exec(plan)?.[1]), plan).toBeLessThan(3000);
    expect(await connection.query(query.replace('= 1', '> 297'))).toBe('3');
  }));
