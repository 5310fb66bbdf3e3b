import { synsets } from '../../harness/definitions.ts';
import type { Workload } from '../../harness/workload.ts';
import { compare, comparison, copy, sample, writeCsv } from './comparison.ts';

const threeHops = `SELECT count(DISTINCT vertex->>'id') FROM traverse('links', 'synsets/' || $1, 0, 3)`;
const recursive = `WITH RECURSIVE reached (id, depth) AS (
    SELECT $1::int, 0 UNION SELECT target, depth + 1 FROM reached JOIN links ON source = id WHERE depth < 3)
  SELECT count(DISTINCT id) FROM reached`;
const ends = "'links', 'synsets/' || $1, 'synsets/' || $2";

export const traversal: Workload = comparison(
  {
    name: 'traversal',
    title: 'the relations of WordNet as a table of links, beside Kuzu and PostgreSQL',
  },
  async function* (context, systems) {
    const all = synsets();
    const vertices = writeCsv(
      context,
      'synsets',
      all.map(({ word }, id) => [id, word]),
    );
    // A step costs the length of the definition that it leads to.
    const edges = writeCsv(
      context,
      'links',
      all.flatMap(({ related }, id) => related.map((to) => [id, to, all[to]!.definition.length])),
    );
    const setup = [
      'CREATE TABLE synsets (id int PRIMARY KEY, word text)',
      'CREATE TABLE links (source int, target int, weight int)',
      copy('synsets', vertices),
      copy('links', edges),
      ...['source', 'target'].flatMap((end) => [
        `CREATE INDEX ON links (${end})`,
        `ALTER TABLE links ADD FOREIGN KEY (${end}) REFERENCES synsets`,
      ]),
    ];
    const own = await systems.themis(setup);
    const kuzu = systems.library('Kuzu');
    await kuzu.query('CREATE NODE TABLE S (id INT64 PRIMARY KEY, word STRING)');
    await kuzu.query('CREATE REL TABLE L (FROM S TO S, weight INT64)');
    await kuzu.query(`COPY S FROM '${vertices}' (header = false)`);
    await kuzu.query(`COPY L FROM '${edges}' (header = false)`);

    const hubs = [...all.keys()].filter((id) => all[id]!.related.length > 100);
    const starts = sample(hubs, 10).map((id) => [id]);
    // The first 80,000 are nouns, which are all connected.
    const pairs = starts.map((_, i) => [1000 + 3001 * i, 79_000 - 4001 * i]);
    yield* compare(context, own, kuzu, [
      {
        what: '3 hops',
        sql: threeHops,
        peerQuery: 'MATCH (a:S {id: $1})-[:L* SHORTEST 1..3]->(b:S) RETURN count(b.id) + 1',
        runs: starts,
      },
      {
        what: 'shortest path',
        sql: `SELECT max(depth) FROM shortest_path(${ends})`,
        peerQuery: 'MATCH (a:S {id: $1})-[e:L* SHORTEST 1..30]->(b:S {id: $2}) RETURN length(e)',
        runs: pairs,
      },
      {
        what: 'weighted path',
        sql: `SELECT sum((edge->>'weight')::int) FROM shortest_path(${ends}, 'outbound', 'weight')`,
        peerQuery: 'MATCH (a:S {id: $1})-[e:L* WSHORTEST(weight)]->(b:S {id: $2}) RETURN cost(e)',
        runs: pairs,
      },
    ]);
    yield* compare(context, own, await systems.postgres('PostgreSQL', setup), [
      { what: '3 hops, traverse()', sql: threeHops, peerQuery: recursive, runs: starts },
      {
        what: '3 hops, AQL',
        sql: `SELECT * FROM aql('FOR v IN 0..3 OUTBOUND @start links OPTIONS { order: "bfs", uniqueVertices: "global" }
          COLLECT WITH COUNT INTO n RETURN n', jsonb_build_object('start', 'synsets/' || $1))`,
        peerQuery: recursive,
        runs: starts,
      },
      { what: '3 hops, WITH RECURSIVE', sql: recursive, runs: starts },
    ]);
  },
);
