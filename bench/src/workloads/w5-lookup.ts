import { runPair, type QueryPair } from './queries.ts';
import { prepareLarge } from './w3-import.ts';
import type { Result, Workload } from '../workload.ts';

const amount = `(doc->>'amount')::float8`;
const rangeAql = 'FOR d IN large FILTER d.amount >= @low AND d.amount < @low + @width';
const rangeSql = `FROM large WHERE ${amount} >= $1 AND ${amount} < $1::float8 + $2::float8`;

export const w5: Workload = {
  name: 'W5',
  title: 'index lookups in AQL, client time',
  async run(context) {
    await prepareLarge(context);
    const point = {
      aql: 'FOR d IN large FILTER d._key == @key RETURN d.email',
      sql: `SELECT doc->>'email' FROM large WHERE doc->>'_key' = $1`,
      values: (n: number) => ({ key: `doc-${(n * 7919) % context.rows}` }),
    };
    const range: QueryPair['values'] = (n) => ({
      low: (n * 37) % 9_000,
      width: 1_000_000 / context.rows,
    });
    const pairs: Omit<QueryPair, 'workload'>[] = [
      { what: 'one row by key, 64 in flight', ...point, inFlight: 64 },
      { what: 'one row by key, one at a time', ...point },
      {
        what: 'count of about 100 rows, one at a time',
        aql: `${rangeAql} COLLECT WITH COUNT INTO n RETURN n`,
        sql: `SELECT count(*)::int ${rangeSql}`,
        values: range,
      },
      {
        what: 'about 100 whole rows, one at a time',
        aql: `${rangeAql} SORT d.amount RETURN d`,
        sql: `SELECT doc ${rangeSql} ORDER BY ${amount}`,
        values: range,
        compared: (row) => (row as { amount: number }).amount,
      },
    ];
    const results: Result[] = [];
    // The first round includes JIT compilation and cache warm-up.
    for (const round of ['first round', 'second round'])
      for (const pair of pairs) {
        const what = `${pair.what}, ${round}`;
        results.push(...(await runPair(context, { workload: 'W5', warmUp: 500, ...pair, what })));
      }
    return results;
  },
};
