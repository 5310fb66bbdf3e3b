import { runPair } from '../../harness/queries.ts';
import { prepareSmall } from '../../harness/prepare.ts';
import { prepareLarge } from './import.ts';
import type { SharedWorkload } from '../../harness/workload.ts';

export const joinByKey: SharedWorkload = {
  name: 'join',
  title: 'join of the large collection with 100,000 documents by key',
  async *runShared(context) {
    await prepareSmall(context);
    await prepareLarge(context);
    yield* await runPair(context, {
      what: 'by key, then count by group',
      aql: `FOR d IN large FOR c IN small FILTER c._key == d.customer
            COLLECT city = c.city WITH COUNT INTO n SORT city RETURN { city, n }`,
      sql: `SELECT json_build_object('city', c.doc->>'city', 'n', count(*)) FROM large d JOIN small c ON c.id = d.doc->>'customer'
            GROUP BY c.doc->>'city' ORDER BY c.doc->>'city'`,
      values: () => ({}),
      scanned: context.rows,
    });
  },
};
