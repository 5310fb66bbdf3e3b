import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { searches, synsets } from '../../harness/definitions.ts';
import { benchPath } from '../../harness/paths.ts';
import type { Context, Result, Workload } from '../../harness/workload.ts';
import type { Rows, System } from '../../peers/library.ts';
import {
  agreement,
  chosen,
  compare,
  compareVariants,
  comparison,
  copy,
  executionsMax,
  loadCosts,
  measure,
  sample,
  tenantPolicy,
  variantOf,
  writeCsv,
  type Case,
} from './comparison.ts';

const nearest = 'ORDER BY e <=> $1';
const byTopic = 'one topic, 6 %';
const clauses = {
  'second sort key': `${nearest}, id`,
  'within a distance': `WHERE e <=> $1 < 0.4 ${nearest}`,
  [byTopic]: `WHERE topic = 5 ${nearest}`,
  'range, 1 %': `WHERE price < 1 ${nearest}`,
  'LIKE, 5 %': `WHERE title LIKE '%er' ${nearest}`,
};
const recallMin = 0.95;
const recallQueries = 100;
/** The values of pgvector's `ef_search` that are tried. */
const widths = [10, 20, 30, 40, 60, 80, 120, 160, 240, 320, 640];

export const vectorSearch: Workload = comparison(
  {
    name: 'vector-search',
    title: 'the ten nearest embeddings of definitions of WordNet, beside pgvector',
    defaults: { rows: 30_000 },
  },
  async function* (context, systems) {
    const { setup, runs } = itemsOf(context, 256);
    const own = await systems.themis(setup);
    const peer = await systems.postgres('pgvector', setup);
    yield* loadCosts('COPY of a vector', '\\copy', context.rows, [own, peer]);
    yield* loadCosts('its index', 'CREATE INDEX', context.rows, [own, peer]);
    const plain: Case = { what: 'ten nearest', sql: searchBy(nearest), runs };
    const others = Object.entries(clauses).map(([what, clause]) => ({
      what,
      sql: searchBy(clause),
      runs,
    }));
    const exact: Case = { what: 'exact search', sql: exactly(plain.sql), runs, agreementMin: 0.99 };
    const variant = (name: string): Case => variantOf(plain, name);
    const compareOn = async function* (
      system: System,
      cases: readonly Case[],
    ): AsyncIterable<Result> {
      for (const each of cases)
        yield* each.what.startsWith(exact.what)
          ? compare(context, system, () => peer, [each])
          : compareNearest(context, system, peer, [each]);
    };
    yield* compareOn(own, [
      plain,
      ...others,
      { ...variant('as an ORM sends them'), isUnprepared: true },
      exact,
    ]);
    const startSharded = (): Promise<System> => systems.themis(setup, 4);
    const main = [plain, others.find(({ what }) => what === byTopic)!, exact];
    yield* compareVariants(context, { own, peer, startSharded }, main, compareOn);
    const write = `UPDATE items SET e = e + e WHERE id = $1::int * 7919 % ${context.rows}`;
    yield* compareNearest(context, own, peer, [{ ...variant('beside a writer'), write }]);
  },
);

export const longVectors: Workload = comparison(
  {
    name: 'long-vectors',
    title: 'the ten nearest vectors of 768 components, beside pgvector',
    defaults: { rows: 30_000 },
  },
  async function* (context, systems) {
    const { setup, runs } = itemsOf(context, 768);
    const own = await systems.themis(setup);
    const peer = await systems.postgres('pgvector', setup);
    yield* loadCosts('COPY of a vector', '\\copy', context.rows, [own, peer]);
    yield* loadCosts('its index', 'CREATE INDEX', context.rows, [own, peer]);
    const search: Case = { what: 'ten nearest', sql: searchBy(nearest), runs };
    const compareOn = (system: System, cases: readonly Case[]): AsyncIterable<Result> =>
      compareNearest(context, system, peer, cases);
    yield* compareOn(own, [search]);
    const startSharded = (): Promise<System> => systems.themis(setup, 4);
    yield* compareVariants(context, { own, peer, startSharded }, [search], compareOn);
  },
);

function itemsOf(context: Context, dimension: Dimension): { setup: string[]; runs: Case['runs'] } {
  const all = sample(synsets(), context.rows);
  const texts = all.map(({ definition }) => definition);
  const vectors = linesOf(embed(context, texts, dimension));
  const targets = linesOf(embed(context, searches(texts, executionsMax), dimension));
  const rows = all.map(({ topic, word }, id) => {
    const price = ((id * 7919) % 10_000) / 100;
    return [id, id % 4, topic, price, word, vectors[id]];
  });
  const setup = [
    'CREATE EXTENSION vector',
    `CREATE TABLE items (id int PRIMARY KEY, tenant int, topic int, price float8, title text, e vector(${dimension}))`,
    copy('items', writeCsv(context, `items-${dimension}`, rows)),
    'CREATE INDEX ON items USING hnsw (e vector_cosine_ops)',
    tenantPolicy('items'),
  ];
  return { setup, runs: targets.map((target) => [target]) };
}

function searchBy(clause: string): string {
  return `SELECT id FROM items ${clause} LIMIT 10`;
}

/** No index serves the sum. */
function exactly(sql: string): string {
  return sql.replace(nearest, 'ORDER BY 0 + (e <=> $1)');
}

/** Measures approximate searches. pgvector gets the fastest setting that reaches ThemisDB's default recall. */
export async function* compareNearest(
  context: Context,
  own: System,
  peer: System,
  cases: readonly Case[],
): AsyncIterable<Result> {
  await peer.query('SET hnsw.iterative_scan = strict_order');
  for (const search of chosen(context, cases)) {
    const exact = await answersOf(peer, { ...search, sql: exactly(search.sql) });
    const recallOf = async (system: System): Promise<number> =>
      agreement(await answersOf(system, search), exact);
    for (const width of widths) {
      await peer.query(`SET hnsw.ef_search = ${width}`);
      if ((await recallOf(peer)) >= recallMin) break;
    }
    for (const system of [own, peer]) {
      const { result } = await measure(context, system, search);
      yield { ...result, note: `recall ${(await recallOf(system)).toFixed(3)}` };
    }
  }
}

async function answersOf(system: System, { sql, runs }: Case): Promise<Rows[]> {
  const answers: Rows[] = [];
  for (const params of runs.slice(0, recallQueries)) answers.push(await system.query(sql, params));
  return answers;
}

type Dimension = 256 | 768;

/** Returns the path of a file with the vector of each text on a line. */
export function embed(
  { inputs }: Context,
  texts: readonly string[],
  dimension: Dimension = 256,
): string {
  const input = texts.join('\n');
  const path = join(
    inputs,
    `vectors-${dimension}-${createHash('sha256').update(input).digest('hex').slice(0, 12)}.txt`,
  );
  if (!existsSync(path)) {
    mkdirSync(inputs, { recursive: true });
    const program = benchPath('workloads/models/embed_words.py');
    execFileSync('python3', [program, `${path}.part`, String(dimension)], { input });
    renameSync(`${path}.part`, path);
  }
  return path;
}

export function linesOf(path: string): string[] {
  return readFileSync(path, 'latin1').trimEnd().split('\n');
}
