import { searches, synsets } from '../../harness/definitions.ts';
import type { Workload } from '../../harness/workload.ts';
import type { System } from '../../peers/library.ts';
import {
  compare,
  compareVariants,
  comparison,
  copy,
  executionsMax,
  sample,
  tenantPolicy,
  writeCsv,
} from './comparison.ts';
import { embed, linesOf } from './vector-search.ts';

/** Reciprocal rank fusion, as in the example of pgvector's client for Python. */
const sql = `WITH semantic_search AS (
    SELECT id, RANK() OVER (ORDER BY embedding <=> $1) AS rank FROM documents ORDER BY embedding <=> $1 LIMIT 20
  ), keyword_search AS (
    SELECT id, RANK() OVER (ORDER BY ts_rank_cd(to_tsvector('english', content), query) DESC)
    FROM documents, plainto_tsquery('english', $2) query
    WHERE to_tsvector('english', content) @@ query
    ORDER BY ts_rank_cd(to_tsvector('english', content), query) DESC LIMIT 20
  )
  SELECT COALESCE(semantic_search.id, keyword_search.id) AS id,
    COALESCE(1.0 / (60 + semantic_search.rank), 0.0) + COALESCE(1.0 / (60 + keyword_search.rank), 0.0) AS score
  FROM semantic_search FULL OUTER JOIN keyword_search ON semantic_search.id = keyword_search.id
  ORDER BY score DESC LIMIT 5`;

export const hybridSearch: Workload = comparison(
  {
    name: 'hybrid-search',
    title: 'a search by words and one by embeddings, fused by their ranks, beside pgvector',
    defaults: { rows: 30_000 },
  },
  async function* (context, systems) {
    const texts = sample(synsets(), context.rows).map(({ definition }) => definition);
    const vectors = linesOf(embed(context, texts));
    const words = searches(texts, executionsMax);
    const runs = linesOf(embed(context, words)).map((target, i) => [target, words[i]]);
    const rows = texts.map((text, id) => [id, id % 4, text, vectors[id]]);
    const setup = [
      'CREATE EXTENSION vector',
      'CREATE TABLE documents (id int PRIMARY KEY, tenant int, content text, embedding vector(256))',
      copy('documents', writeCsv(context, 'documents', rows)),
      'CREATE INDEX ON documents USING hnsw (embedding vector_cosine_ops)',
      "CREATE INDEX ON documents USING gin (to_tsvector('english', content))",
      tenantPolicy('documents'),
    ];
    const own = await systems.themis(setup);
    const peer = await systems.postgres('pgvector', setup);
    await peer.query('SET hnsw.iterative_scan = strict_order');
    // Both searches for vectors are approximate, and many ranks tie.
    const cases = [{ what: 'rank fusion', sql, runs, agreementMin: 0.6 }];
    yield* compare(context, own, () => peer, cases);
    const startSharded = (): Promise<System> => systems.themis(setup, 4);
    yield* compareVariants(context, { own, peer, startSharded }, cases);
  },
);
