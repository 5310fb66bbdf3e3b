import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { definitions, searches } from '../../harness/definitions.ts';
import { benchPath } from '../../harness/paths.ts';
import { untilIndexLoaded } from '../../harness/prepare.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Context, type Workload } from '../../harness/workload.ts';

const [queries, dimension] = [200, 384];

export const recall: Workload = {
  name: 'recall',
  title: 'the share of the true ten nearest that searches find among real embeddings',
  defaults: { rows: 30_000 },
  async *run(context) {
    const vectors = embed(context);
    const [keywords, others] = [vectors.splice(-queries), vectors.splice(-queries)];
    const themis = await startThemis(context);
    try {
      const texts = await themis.client.createCollection({
        name: 'texts',
        model: 'vector',
        vector: { field: 'v', dimension },
      });
      const lines = vectors.map((v, n) => JSON.stringify({ n, v }));
      while (lines.length > 0) await texts.import(lines.splice(0, 5000).join('\n'));
      await untilIndexLoaded({ themis }, 'texts');
      for (const [name, targets] of Object.entries({ definitions: others, keywords })) {
        const expected = targets.map((target) => nearest(vectors, target));
        for (const wanted of [0.8, 0.95, 0.99]) {
          const text = `FOR d IN texts SORT APPROX_NEAR_COSINE(d.v, @target, { recall: ${wanted} }) DESC LIMIT 10 RETURN d.n`;
          let right = 0;
          for (const [i, target] of targets.entries())
            for (const n of await themis.client.query<number>(text, { target }).all())
              if (expected[i]!.has(n)) right++;
          yield ours(`${name}, ${wanted} requested`, right / (10 * queries), 'score');
        }
      }
    } finally {
      await themis.stop();
    }
  },
};

/** Embeds WordNet definitions with all-MiniLM-L6-v2. The two sets of queries come last. */
function embed({ inputs, rows }: Context): number[][] {
  const path = join(inputs, `embeddings-${rows}.f32`);
  if (!existsSync(path)) {
    mkdirSync(inputs, { recursive: true });
    const all = definitions();
    const texts = Array.from({ length: rows + queries }, (_, i) => all[(i * 7919) % all.length]);
    const input = [...texts, ...searches(all, queries)].join('\n');
    execFileSync('python3', [benchPath('workloads/models/embed_texts.py'), path], { input });
  }
  const numbers = new Float32Array(new Uint8Array(readFileSync(path)).buffer);
  return Array.from({ length: numbers.length / dimension }, (_, i) =>
    Array.from(
      numbers.subarray(i * dimension, (i + 1) * dimension),
      (each) => Math.round(each * 1e6) / 1e6,
    ),
  );
}

/** The exact ten nearest vectors. All vectors have length 1, so the inner product is the cosine. */
function nearest(vectors: readonly number[][], target: readonly number[]): Set<number> {
  const scores = Float64Array.from(vectors, (vector) =>
    vector.reduce((sum, each, n) => sum + each * target[n]!, 0),
  );
  const least = scores.toSorted().at(-10)!;
  return new Set([...scores.keys()].filter((i) => scores[i]! >= least));
}
