import { Prng } from '@themisdb/base';
import { hasExtension } from '../../peers/postgres.ts';
import type { SharedContext, Result } from '../../harness/workload.ts';
import { once, untilIndexLoaded } from '../../harness/prepare.ts';
import { measure } from '../../harness/queries.ts';

const clusters = 100;
const queries = 100;
const wanted = 10;
const recallWanted = 0.95;

/** Clustered vectors, similar to real embeddings. `group` ranges from 0 to 99. */
export interface VectorSet {
  readonly name: string;
  readonly dimension: number;
  readonly vectors: readonly (readonly number[])[];
  /** Query vectors from the same distribution, which are not in the data set. */
  readonly targets: readonly (readonly number[])[];
}

export function makeVectors(count: number, dimension: number): VectorSet {
  const prng = new Prng(dimension);
  const normal = (): number =>
    Math.sqrt(-2 * Math.log(1 - prng.float())) * Math.cos(2 * Math.PI * prng.float());
  const row = (make: (i: number) => number): number[] =>
    Array.from({ length: dimension }, (_, i) => Number(make(i).toFixed(4)));
  const centres = Array.from({ length: clusters }, () => row(normal));
  const vector = (): number[] => {
    const centre = prng.pick(centres);
    return row((i) => centre[i]! + normal() * 0.7);
  };
  return {
    name: `v${dimension}`,
    dimension,
    vectors: Array.from({ length: count }, vector),
    targets: Array.from({ length: queries }, vector),
  };
}

function groupOf(i: number): number {
  return (i * 7919) % 100;
}

/** Loads the vectors into both systems and waits until their indexes are complete. */
export function prepareVectors(context: SharedContext, set: VectorSet): Promise<void> {
  return once(context, set.name, async () => {
    await prepareThemis(context, set);
    await preparePostgres(context, set);
  });
}

async function prepareThemis({ themis }: SharedContext, set: VectorSet): Promise<void> {
  const { name, dimension, vectors } = set;
  const began = performance.now();
  const vector = { field: 'v', dimension };
  const collection = await themis.client.createCollection({ name, model: 'vector', vector });
  await collection.createIndex({ fields: ['n'] });
  for (let from = 0; from < vectors.length; from += 5_000) {
    const lines = vectors.slice(from, from + 5_000).map((v, i) => {
      const at = from + i;
      return JSON.stringify({ _key: `k${at}`, v, n: groupOf(at) });
    });
    await collection.import(lines.join('\n'));
  }
  const loadedMs = performance.now() - began;
  await untilIndexLoaded({ themis }, name);
  tell('ThemisDB', set, loadedMs, performance.now() - began);
}

function tell(system: string, set: VectorSet, loadedMs: number, readyMs: number): void {
  const seconds = (ms: number): string => (ms / 1000).toFixed(1);
  console.error(
    `  ${system}: ${set.vectors.length} vectors of ${set.dimension} loaded in ${seconds(loadedMs)} s, index complete after ${seconds(readyMs)} s`,
  );
}

async function preparePostgres({ postgres }: SharedContext, set: VectorSet): Promise<void> {
  if (postgres === undefined || !(await hasExtension(postgres, 'vector'))) return;
  const { name, dimension, vectors } = set;
  const began = performance.now();
  const client = await postgres.pool.connect();
  await client.query(`CREATE TABLE ${name} (id text PRIMARY KEY, v vector(${dimension}), n int)`);
  for (let from = 0; from < vectors.length; from += 1_000) {
    const rows = vectors.slice(from, from + 1_000).map((v, i) => [from + i, v] as const);
    await client.query(
      `INSERT INTO ${name} SELECT * FROM unnest($1::text[], $2::vector[], $3::int[])`,
      [
        rows.map(([at]) => `k${at}`),
        rows.map(([, v]) => textOf(v)),
        rows.map(([at]) => groupOf(at)),
      ],
    );
  }
  const loadedMs = performance.now() - began;
  await client.query(`SET maintenance_work_mem = '2GB'`);
  await client.query(`CREATE INDEX ON ${name} USING hnsw (v vector_cosine_ops)`);
  await client.query(`CREATE INDEX ON ${name} (n)`);
  await client.query(`ANALYZE ${name}`);
  client.release();
  tell('PostgreSQL', set, loadedMs, performance.now() - began);
}

function textOf(vector: readonly number[]): string {
  return `[${vector.join(',')}]`;
}

/** Searches by cosine among the documents whose group is below `groups`, one search at a time. */
export async function searchBoth(
  context: SharedContext,
  set: VectorSet,
  { groups }: { readonly groups: number },
): Promise<Result[]> {
  const expected = set.targets.map((target) => nearest(set, target, groups));
  const filter = groups < 100 ? 'FILTER d.n < @groups' : '';
  const text = `FOR d IN ${set.name} ${filter} SORT APPROX_NEAR_COSINE(d.v, @target) DESC LIMIT ${wanted} RETURN d._key`;
  const ours = async (target: readonly number[]): Promise<readonly string[]> => {
    const params = groups < 100 ? { target, groups } : { target };
    return context.themis.client.query<string>(text, params).all();
  };
  const what = `${set.dimension} dimensions${groups < 100 ? `, ${groups} %` : ''}`;
  const about = { what };
  const results = [
    await withRecall(context, { ...about, system: 'ThemisDB', set, expected, search: ours }),
  ];
  const { postgres } = context;
  if (postgres === undefined || !(await hasExtension(postgres, 'vector'))) return results;
  const client = await postgres.pool.connect();
  await client.query('SET hnsw.iterative_scan = strict_order');
  const where = groups < 100 ? `WHERE n < ${groups}` : '';
  const query = `SELECT id FROM ${set.name} ${where} ORDER BY v <=> $1 LIMIT ${wanted}`;
  const theirs = async (target: readonly number[]): Promise<readonly string[]> => {
    const values = [textOf(target)];
    const { rows } = await client.query<{ id: string }>({
      name: set.name + groups,
      text: query,
      values,
    });
    return rows.map(({ id }) => id);
  };
  // Use the fastest setting that reaches the target recall.
  for (const width of [20, 40, 80, 160, 320, 640]) {
    await client.query(`SET hnsw.ef_search = ${width}`);
    const found: (readonly string[])[] = [];
    for (const target of set.targets) found.push(await theirs(target));
    if (recallOf(found, expected) >= recallWanted) break;
  }
  results.push(
    await withRecall(context, { ...about, system: 'PostgreSQL', set, expected, search: theirs }),
  );
  client.release();
  return results;
}

interface Measured {
  readonly what: string;
  readonly system: string;
  readonly set: VectorSet;
  readonly expected: readonly (readonly string[])[];
  search(target: readonly number[]): Promise<readonly string[]>;
}

async function withRecall(context: SharedContext, measured: Measured): Promise<Result> {
  const { system, set, expected, search } = measured;
  const found: (readonly string[])[] = [];
  const result = await measure(
    context,
    { ...measured, warmUp: 10 * queries },
    system,
    async (n) => {
      found[n % queries] = await search(set.targets[n % queries]!);
    },
  );
  const short = found.filter((keys) => keys.length < wanted).length;
  return {
    ...result,
    note: `recall ${recallOf(found, expected).toFixed(3)}${short === 0 ? '' : `, ${short} of ${found.length} results too short`}`,
  };
}

function recallOf(
  found: readonly (readonly string[])[],
  expected: readonly (readonly string[])[],
): number {
  const right = found.map((keys, i) => keys.filter((key) => expected[i]!.includes(key)).length);
  return right.reduce((sum, each) => sum + each, 0) / (found.length * wanted);
}

/** Computes the exact nearest neighbours by brute force. */
function nearest(set: VectorSet, target: readonly number[], groups: number): readonly string[] {
  const length = Math.hypot(...target);
  return set.vectors
    .flatMap((v, i) => {
      if (groupOf(i) >= groups) return [];
      let product = 0;
      let squares = 0;
      for (let at = 0; at < v.length; at++) {
        product += v[at]! * target[at]!;
        squares += v[at]! * v[at]!;
      }
      return { i, cosine: product / Math.sqrt(squares) / length };
    })
    .sort((a, b) => b.cosine - a.cosine)
    .slice(0, wanted)
    .map(({ i }) => `k${i}`);
}
