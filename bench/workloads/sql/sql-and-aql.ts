import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { inTurn } from '../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import type { ThemisServer } from '../../harness/themis.ts';
import { ours, type SharedWorkload } from '../../harness/workload.ts';

/** Each entry has a query in SQL and in AQL, and the number of times that one run sends it. */
const pairs = {
  'by key': [
    'SELECT abalance FROM accounts WHERE aid = $1',
    'FOR a IN accounts FILTER a._key == TO_STRING(@n) RETURN [a.abalance]',
    6000,
  ],
  '100 rows by index': [
    'SELECT aid, abalance FROM accounts WHERE bid = $1',
    'FOR a IN accounts FILTER a.bid == @n RETURN [a.aid, a.abalance]',
    1500,
  ],
  'scan and group': [
    'SELECT bid, count(*), sum(abalance) FROM accounts WHERE abalance <> $1 GROUP BY bid',
    'FOR a IN accounts FILTER a.abalance != @n COLLECT b = a.bid AGGREGATE c = COUNT(1), s = SUM(a.abalance) RETURN [b, c, s]',
    16,
  ],
  join: [
    'SELECT a.aid, b.abalance FROM accounts a JOIN accounts b ON b.aid = a.abalance WHERE a.bid = $1',
    'FOR a IN accounts FILTER a.bid == @n FOR b IN accounts FILTER b._key == TO_STRING(a.abalance) RETURN [a.aid, b.abalance]',
    800,
  ],
} as const;

export const sqlAndAql: SharedWorkload = {
  name: 'sql-and-aql',
  title: 'CPU time for the same queries in SQL and in AQL, over HTTP',
  async *runShared({ themis, rows, scale }) {
    const url = sqlUrlOf(themis);
    await psql(
      url,
      'CREATE TABLE accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84))',
      'CREATE INDEX ON accounts (bid)',
    );
    for (let done = 0; done < rows / 10; done += 10_000)
      await psql(
        url,
        `INSERT INTO accounts SELECT n, n % 1000, n % 97, '' FROM generate_series(${done + 1}, ${done + 10_000}) n`,
      );
    await psql(url, 'ANALYZE');
    for (const [what, [sql, aql, count]] of Object.entries(pairs)) {
      const [inSql, inAql] = await inTurn(Object.entries({ sql, aql }), 3, ([language, query]) =>
        cpuMicros(themis, language, query, Math.ceil(count * scale)),
      );
      yield ours(what, inSql!, 'µs');
      yield { system: 'AQL', what, value: inAql!, unit: 'µs' };
    }
  },
};

async function cpuMicros(
  { url, pid }: ThemisServer,
  language: string,
  query: string,
  count: number,
): Promise<number> {
  const before = familyCpuSeconds(pid);
  let sent = 0;
  const client = async (): Promise<void> => {
    while (sent++ < count) {
      const n = 1 + ((sent * 7919) % 999);
      const response = await fetch(`${url}/query/${language}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ query, params: language === 'sql' ? [n] : { n } }),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    }
  };
  await Promise.all(Array.from({ length: 8 }, client));
  return (1e6 * (familyCpuSeconds(pid) - before)) / count;
}
