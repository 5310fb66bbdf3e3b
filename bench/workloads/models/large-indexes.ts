import { memoryBytesMin, planMemory } from '@themisdb/server';
import { definitions, searches } from '../../harness/definitions.ts';
import { sqlUrlOf } from '../../harness/programs.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import {
  agreement,
  comparison,
  connect,
  copy,
  executionsMax,
  loadCosts,
  measure,
  writeCsv,
  type Case,
  type Systems,
} from './comparison.ts';
import { compareNearest, embed, linesOf } from './vector-search.ts';

/** The pages of a vector index are small, so its cached form takes this much more than its blocks on disk. */
const cachedPerStoredVectorByte = 1.3;

/** A node keeps a sixth of the memory of its indexes for merges. */
function cacheBytesOf(memoryBytes: number): number {
  return (5 / 6) * planMemory(memoryBytes).indexBytes;
}

/** The largest node that caches at most a quarter of an index, or else the smallest node. */
function memoryBytesFor(indexBytes: number): number {
  const step = 2 ** 20;
  let memoryBytes = memoryBytesMin;
  while (cacheBytesOf(memoryBytes + step) <= indexBytes / 4) memoryBytes += step;
  return memoryBytes;
}

export const largeTextIndex: Workload = comparison(
  {
    name: 'large-text-index',
    title: 'searches in a text index of four times its cache',
    defaults: { rows: 400_000 },
  },
  async function* (context, systems) {
    const all = definitions();
    const words = "to_tsvector('english', body)";
    const setup = [
      'CREATE TABLE passages (id int PRIMARY KEY, body text)',
      copy(
        'passages',
        writeCsv(context, 'passages', [...passages(all, context.rows, 9).entries()]),
      ),
      `CREATE INDEX large ON passages USING gin (${words})`,
    ];
    yield* withBothCaches(context, await systems.themis(setup), {
      what: 'ten best',
      sql: `SELECT id FROM passages, plainto_tsquery('english', $1) q WHERE ${words} @@ q ORDER BY bm25(${words}, q) DESC LIMIT 10`,
      runs: searches(all, 2000).map((each) => [each]),
    });
  },
);

export const largeVectorIndex: Workload = comparison(
  {
    name: 'large-vector-index',
    title:
      'searches in a large vector index, beside pgvector, and with a cache of a quarter of its size',
    // This is enough for all executions. The cache takes some thousands of them to fill.
    defaults: { rows: 385_000, seconds: 40 },
  },
  async function* (context, systems) {
    const all = definitions();
    const setup = [
      'CREATE EXTENSION vector',
      'CREATE TABLE passages (id serial PRIMARY KEY, e vector(256))',
      `\\copy passages (e) FROM '${embed(context, passages(all, context.rows, 1))}'`,
      'CREATE INDEX large ON passages USING hnsw (e vector_cosine_ops)',
    ];
    const search: Case = {
      what: 'ten nearest',
      sql: 'SELECT id FROM passages ORDER BY e <=> $1 LIMIT 10',
      runs: linesOf(embed(context, searches(all, executionsMax))).map((each) => [each]),
    };
    const own = await systems.themis(setup);
    const peer = await systems.postgres('pgvector', setup);
    yield* loadCosts('its index', 'CREATE INDEX', context.rows, [own, peer]);
    yield* compareNearest(context, own, peer, [{ ...search, what: 'ten nearest, cached' }]);
    yield* withBothCaches(context, own, search, cachedPerStoredVectorByte);
  },
);

/** Returns different runs of neighbouring definitions, which are mostly about one subject. */
function passages(all: readonly string[], count: number, lengthMin: number): string[] {
  return Array.from({ length: count }, (_, i) => {
    const start = i % all.length;
    return all.slice(start, start + lengthMin + Math.floor(i / all.length)).join('. ');
  });
}

/** Measures a search on a node that can cache the whole index, and again after a restart with a quarter of that cache. */
async function* withBothCaches(
  context: Context,
  large: Awaited<ReturnType<Systems['themis']>>,
  search: Case,
  cachedPerStoredByte = 1,
): AsyncIterable<Result> {
  const [size] = await large.query("SELECT pg_relation_size('large')");
  const indexBytes = Number(size![0]) * cachedPerStoredByte;
  const memoryBytes = memoryBytesFor(indexBytes);
  yield ours('size of the index', indexBytes / cacheBytesOf(memoryBytes), '× cache');
  const cached = await measure(context, large, search);
  const { server } = large.node;
  await server.stop();
  server.configure({ memoryBytes });
  server.start();
  await server.untilReady();
  const { result, answers } = await measure(
    context,
    await connect('ThemisDB', sqlUrlOf(server), server.pid),
    search,
  );
  if (!(agreement(answers, cached.answers) >= 0.99))
    throw new Error('the hits depend on the size of the cache');
  yield* [result, { ...cached.result, system: 'all cached' }];
}
