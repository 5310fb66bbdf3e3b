import { runPair } from '../../harness/queries.ts';
import { prepareLarge } from './import.ts';
import type { SharedWorkload } from '../../harness/workload.ts';

export const scan: SharedWorkload = {
  name: 'scan',
  title: 'filter and aggregate over the whole collection',
  async *runShared(context) {
    await prepareLarge(context);
    yield* await runPair(context, {
      what: 'filter, count and sum',
      aql: 'FOR d IN large FILTER d.age >= @age COLLECT AGGREGATE n = COUNT(1), s = SUM(d.amount) RETURN [n, s]',
      sql: `SELECT json_build_array(count(*), sum((doc->>'amount')::float8)) FROM large WHERE (doc->>'age')::int >= $1`,
      values: () => ({ age: 50 }),
      scanned: context.rows,
    });
  },
};
