import { synsets } from '../../harness/definitions.ts';
import type { Workload } from '../../harness/workload.ts';
import type { System } from '../../peers/library.ts';
import {
  compare,
  compareVariants,
  comparison,
  copy,
  drawn,
  loadCosts,
  tenantPolicy,
  writeCsv,
  type Case,
} from './comparison.ts';

const within = (hops: number): string => `traverse('links', 'synsets/' || $1, 0, ${hops})`;
const reached = (hops: number): string => `WITH RECURSIVE reached (id, depth) AS (
    SELECT $1::int, 0 UNION SELECT target, depth + 1 FROM reached JOIN links ON source = id WHERE depth < ${hops})`;
const threeHops = `SELECT count(DISTINCT key) FROM ${within(3)}`;
const recursive = (hops: number): string =>
  `${reached(hops)} SELECT count(DISTINCT id) FROM reached`;
/** Both systems read the vertices. */
const names = (select: string, hops: number): Pick<Case, 'sql' | 'peerQuery'> => ({
  sql: `SELECT ${select.replace('word', "vertex->>'word'")} FROM ${within(hops)}`,
  peerQuery: `${reached(hops)} SELECT ${select} FROM synsets WHERE id IN (SELECT id FROM reached)`,
});
const ends = "'links', 'synsets/' || $1, 'synsets/' || $2";
const weightedPath = `SELECT sum((edge->>'weight')::int) FROM shortest_path(${ends}, 'outbound', 'weight')`;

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
    // A step costs the length of the definition that it leads to. Tenant 1 has three quarters of the links.
    const edges = writeCsv(
      context,
      'links',
      all.flatMap(({ related }, id) =>
        related.map((to) => [id, to, all[to]!.definition.length, Number((id + to) % 4 > 0)]),
      ),
    );
    const setup = [
      'CREATE TABLE synsets (id int PRIMARY KEY, word text)',
      'CREATE TABLE links (source int, target int, weight int, tenant int)',
      copy('synsets', vertices),
      copy('links', edges),
      ...['source', 'target'].flatMap((end) => [
        `CREATE INDEX ON links (${end})`,
        `ALTER TABLE links ADD FOREIGN KEY (${end}) REFERENCES synsets`,
      ]),
      tenantPolicy('links'),
    ];
    // The first traversal loads the adjacency lists in the background, and the first use of a weight loads them again.
    const loads = [
      threeHops.replace('$1', '0'),
      weightedPath.replace('$1', '20000').replace('$2', '60000'),
    ];
    const own = await systems.themis([...setup, ...loads]);
    const links = all.reduce((count, { related }) => count + related.length, 0);
    yield* loadCosts('adjacency lists, for a link', loads[0]!, links, [own]);
    const startKuzu = async (): Promise<System> => {
      const kuzu = systems.library('Kuzu');
      await kuzu.query('CREATE NODE TABLE S (id INT64 PRIMARY KEY, word STRING)');
      await kuzu.query('CREATE REL TABLE L (FROM S TO S, weight INT64, tenant INT64)');
      await kuzu.query(`COPY S FROM '${vertices}' (header = false)`);
      await kuzu.query(`COPY L FROM '${edges}' (header = false)`);
      return kuzu;
    };

    const hubs = [...all.keys()].filter((id) => all[id]!.related.length > 100);
    const starts = drawn((prng) => [prng.pick(hubs)]);
    const anywhere = drawn((prng) => [prng.between(0, all.length - 1)]);
    // The first 80,000 are nouns, which are all connected.
    const pairs = drawn((prng) => [prng.between(0, 39_999), prng.between(40_000, 79_999)]);
    yield* compare(context, own, startKuzu, [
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
        sql: weightedPath,
        peerQuery: 'MATCH (a:S {id: $1})-[e:L* WSHORTEST(weight)]->(b:S {id: $2}) RETURN cost(e)',
        runs: pairs,
      },
    ]);
    const peer = await systems.postgres('PostgreSQL', setup);
    const main: Case[] = [
      { what: '3 hops, traverse()', sql: threeHops, peerQuery: recursive(3), runs: starts },
      {
        what: '3 hops, AQL',
        sql: `SELECT * FROM aql('FOR v IN 0..3 OUTBOUND @start links OPTIONS { order: "bfs", uniqueVertices: "global" }
          COLLECT WITH COUNT INTO n RETURN n', jsonb_build_object('start', 'synsets/' || $1))`,
        peerQuery: recursive(3),
        runs: starts,
      },
      { what: '3 hops, WITH RECURSIVE', sql: recursive(3), runs: starts },
    ];
    yield* compare(context, own, () => peer, [
      ...main,
      { what: 'names within 3 hops', ...names('count(DISTINCT word)', 3), runs: starts },
      { what: 'names within 2 hops of any vertex', ...names('DISTINCT word', 2), runs: anywhere },
      { what: '2 hops from any vertex, WITH RECURSIVE', sql: recursive(2), runs: anywhere },
    ]);
    const startSharded = (): Promise<System> => systems.themis([...setup, loads[0]!], 4);
    yield* compareVariants(context, { own, peer, startSharded }, main);
  },
);
