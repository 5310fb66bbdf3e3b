// Measures the recall of vector search on real embeddings: WordNet definitions, embedded with all-MiniLM-L6-v2.
// The embeddings are kept in the folder for later runs.
//
//   pip install onnxruntime 'tokenizers<1' huggingface_hub
//   npm run build && node bench/recall.mjs FOLDER [TEXTS]
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { familyCpuSeconds } from './dist/cpu-time.js';
import { definitions, searches } from './dist/definitions.js';
import { startThemis } from './dist/themis.js';
import { untilIndexLoaded } from './dist/workloads/prepare.js';

const [folder, given = '30000'] = process.argv.slice(2);
const [count, queries, dimension] = [Number(given), 200, 384];
const path = join(folder, `embeddings-${count}.f32`);

if (!existsSync(path)) {
  mkdirSync(folder, { recursive: true });
  const all = definitions();
  const texts = Array.from({ length: count + queries }, (_, i) => all[(i * 7919) % all.length]);
  const script = fileURLToPath(new URL('embed_texts.py', import.meta.url));
  const input = [...texts, ...searches(all, queries)].join('\n');
  execFileSync('python3', [script, path], { input, stdio: ['pipe', 'inherit', 'inherit'] });
}
const numbers = new Float32Array(new Uint8Array(readFileSync(path)).buffer);
const vectorAt = (i) => numbers.subarray(i * dimension, (i + 1) * dimension);
const rounded = (i) => Array.from(vectorAt(i), (each) => Math.round(each * 1e6) / 1e6);

/** The exact ten nearest vectors. All vectors have length 1, so the inner product is the cosine. */
function nearest(target) {
  const scores = new Float64Array(count);
  for (let i = 0; i < count; i++) {
    let sum = 0;
    for (let n = 0; n < dimension; n++) sum += numbers[i * dimension + n] * target[n];
    scores[i] = sum;
  }
  const least = scores.toSorted()[count - 10];
  return new Set(Array.from(scores.keys()).filter((i) => scores[i] >= least));
}

const data = join(folder, 'data');
rmSync(data, { recursive: true, force: true });
const themis = await startThemis(data);
try {
  const vector = { field: 'v', dimension };
  const texts = await themis.client.createCollection({ name: 'texts', model: 'vector', vector });
  for (let from = 0; from < count; from += 5000) {
    const lines = Array.from({ length: Math.min(5000, count - from) }, (_, i) =>
      JSON.stringify({ n: from + i, v: rounded(from + i) }),
    );
    await texts.import(lines.join('\n'));
  }
  await untilIndexLoaded({ themis }, 'texts');
  for (const [kind, name] of ['other definitions', 'two or three keywords'].entries()) {
    const targets = Array.from({ length: queries }, (_, i) => rounded(count + kind * queries + i));
    const expected = targets.map(nearest);
    for (const recall of [0.8, 0.95, 0.99]) {
      const text = `FOR d IN texts SORT APPROX_NEAR_COSINE(d.v, @target, { recall: ${recall} }) DESC LIMIT 10 RETURN d.n`;
      const cpuBefore = familyCpuSeconds(themis.pid);
      let right = 0;
      for (const [i, target] of targets.entries())
        for (const n of await themis.client.query(text, { target }).all())
          if (expected[i].has(n)) right++;
      const cpuMs = ((familyCpuSeconds(themis.pid) - cpuBefore) * 1000) / queries;
      const found = (right / (10 * queries)).toFixed(3);
      console.log(`${name}, asked ${recall}: recall ${found}, ${cpuMs.toFixed(1)} ms of CPU time`);
    }
  }
} finally {
  await themis.stop();
  rmSync(data, { recursive: true, force: true });
}
