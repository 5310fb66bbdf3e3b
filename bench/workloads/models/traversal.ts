import { Prng } from '@themisdb/base';
import type { SharedContext, SharedWorkload } from '../../harness/workload.ts';
import { loadBoth, untilIndexLoaded } from '../../harness/prepare.ts';
import { runPair } from '../../harness/queries.ts';

const edgesPerVertex = 10;

export const traversal: SharedWorkload = {
  name: 'traversal',
  title:
    'vertices within some hops of a start, in a graph with skewed degrees, one query at a time',
  async *runShared(context) {
    const vertices = Math.ceil(context.rows / edgesPerVertex);
    await prepare(context, vertices);
    for (const [hops, starts] of [
      [2, 1000],
      [3, 100],
    ] as const) {
      const pair = await runPair(context, {
        what: `${hops} hops`,
        aql: `FOR v IN 1..${hops} OUTBOUND @start follows OPTIONS { order: "bfs", uniqueVertices: "global" }
          COLLECT WITH COUNT INTO n RETURN n`,
        sql: `WITH RECURSIVE reached(id, depth) AS (
            SELECT $1::text COLLATE "C", 0
            UNION SELECT target, depth + 1 FROM reached JOIN follows ON source = id WHERE depth < ${hops})
          SELECT count(DISTINCT id)::int - 1 FROM reached`,
        values: (n) => ({ start: `people/${((1 + (n % starts)) * 7919) % vertices}` }),
        warmUp: starts,
      });
      yield* pair;
    }
  },
};

async function prepare(context: SharedContext, vertices: number): Promise<void> {
  const { themis, postgres, rows } = context;
  const edgeDefinitions = [{ collection: 'follows', from: ['people'], to: ['people'] }];
  await themis.client.createGraph({ name: 'social', edgeDefinitions });
  const prng = new Prng(7);
  // Degrees follow a power law: of a million edges, 3,000 leave the first vertex and 5 the last.
  const end = (): string => `people/${Math.floor(prng.float() ** 2 * vertices)}`;
  const people = Array.from({ length: vertices }, (_, i) => ({ _key: String(i) }));
  const follows = Array.from({ length: rows }, () => ({ _from: end(), _to: end() }));
  await loadBoth(context, 'people', people, `doc->>'_key' AS id`);
  await loadBoth(
    context,
    'follows',
    follows,
    `(doc->>'_from') COLLATE "C" AS source, (doc->>'_to') COLLATE "C" AS target`,
  );
  await postgres?.pool.query('CREATE INDEX ON follows (source) INCLUDE (target)');
  await postgres?.pool.query('VACUUM ANALYZE follows');

  // Traversals make the server load its adjacency lists.
  const began = performance.now();
  await themis.client
    .query(`FOR p IN people LIMIT ${Math.ceil(vertices / 50)} FOR v IN OUTBOUND p follows RETURN 1`)
    .all();
  const megabytes = Math.round((await untilIndexLoaded(context, 'follows')) / 1e6);
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  console.error(`  ThemisDB: adjacency lists of ${megabytes} MB loaded in ${seconds} s`);
}
