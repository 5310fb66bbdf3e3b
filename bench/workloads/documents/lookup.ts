import { runPair, type QueryPair } from '../../harness/queries.ts';
import { prepareLarge } from './import.ts';
import type { SharedWorkload } from '../../harness/workload.ts';

const amount = `(doc->>'amount')::float8`;
const rangeAql = 'FOR d IN large FILTER d.amount >= @low AND d.amount < @low + @width';
const rangeSql = `FROM large WHERE ${amount} >= $1 AND ${amount} < $1::float8 + $2::float8`;

export const lookup: SharedWorkload = {
  name: 'lookup',
  title: 'index lookups in AQL, client time',
  async *runShared(context) {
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
    const pairs: QueryPair[] = [
      { what: 'by key, 64 in flight', ...point, inFlight: 64 },
      { what: 'by key, one at a time', ...point },
      {
        what: 'count of 100 rows',
        aql: `${rangeAql} COLLECT WITH COUNT INTO n RETURN n`,
        sql: `SELECT count(*)::int ${rangeSql}`,
        values: range,
      },
      {
        what: '100 whole rows',
        aql: `${rangeAql} SORT d.amount RETURN d`,
        sql: `SELECT doc ${rangeSql} ORDER BY ${amount}`,
        values: range,
        compared: (row) => (row as { amount: number }).amount,
      },
    ];
    // The first round includes JIT compilation and cache warm-up.
    for (const round of [', cold', ''])
      for (const pair of pairs) {
        const what = pair.what + round;
        yield* await runPair(context, { warmUp: 500, ...pair, what });
      }
  },
};
