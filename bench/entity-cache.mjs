// Measures the entity cache's hit rate, and what W-TinyLFU or singleflight would add to it.
// `npm run build && node bench/entity-cache.mjs` prints a table. The counts do not depend on the machine.
import { Prng } from '@themisdb/base';
import { withReadCache } from '../packages/kv/dist/index.js';

const keyCount = 400_000;
const reads = 1_000_000;
/** The number of simultaneous readers. Simultaneous reads are the best case for singleflight. */
const readers = 64;
const value = new Uint8Array(500);
const keys = Array.from({ length: keyCount }, (_, n) => Buffer.from(`entity/${1e6 + n}`));

function zipfTrace(skew) {
  const prng = new Prng(1);
  let total = 0;
  const sums = keys.map((_, rank) => (total += 1 / (rank + 1) ** skew));
  return Uint32Array.from({ length: 2 * reads }, () => {
    const wanted = prng.float() * total;
    let [low, high] = [0, keyCount - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle] < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  });
}

/** Measures the real cache. The first half of the trace is the warm-up. */
async function measureBuilt(trace, bytesMax) {
  let asked = [];
  const below = { get: (key) => (asked.push(key), Promise.resolve(value)), stats: () => ({}) };
  const cache = withReadCache(below, { bytesMax });
  await cache.get(keys[0]);
  await cache.get(keys[0]);
  const entryBytes = cache.stats().cache.bytes;
  let [misses, repeated] = [0, 0];
  for (let at = 0; at < trace.length; at += readers) {
    asked = [];
    await Promise.all(Array.from(trace.subarray(at, at + readers), (n) => cache.get(keys[n])));
    if (at < reads) continue;
    misses += asked.length;
    repeated += asked.length - new Set(asked).size;
  }
  return { hits: reads - misses, repeated, entries: cache.stats().cache.bytes / entryBytes };
}

/** Keys in least recently used order. */
class Queue extends Set {
  #cursor = this.values();

  shift() {
    const key = this.#cursor.next().value;
    this.delete(key);
    return key;
  }
}

/**
 * Simulates W-TinyLFU (Einziger, Friedman and Manes 2017) with exact counts instead of a sketch, which
 * favours it.
 */
function hitsOfWTinyLfu(trace, entries) {
  const [window, probation, kept] = [new Queue(), new Queue(), new Queue()];
  let counts = new Uint8Array(keyCount);
  let hits = 0;
  trace.forEach((key, at) => {
    if (at % (10 * entries) === 0) counts = counts.map((count) => count >> 1);
    counts[key] = Math.min(15, counts[key] + 1);
    const from = [window, probation, kept].find((queue) => queue.delete(key));
    if (from !== undefined && at >= reads) hits++;
    (from === undefined || from === window ? window : kept).add(key);
    if (kept.size > 0.8 * entries) probation.add(kept.shift());
    if (window.size <= 0.01 * entries) return;
    const candidate = window.shift();
    const victim = probation.size + kept.size < 0.99 * entries ? undefined : probation.shift();
    probation.add(victim === undefined || counts[candidate] > counts[victim] ? candidate : victim);
  });
  return hits;
}

const percent = (part, digits = 1) => `${(100 * part).toFixed(digits)} %`;
console.log(
  '| Zipf | Keys held | Hits as built | Hits of W-TinyLFU | Reads that singleflight saves |',
);
console.log('|---|---|---|---|---|');
for (const skew of [0.99, 0.7]) {
  const trace = zipfTrace(skew);
  for (const mebibytes of [8, 64]) {
    const { hits, repeated, entries } = await measureBuilt(trace, mebibytes * 2 ** 20);
    const shares = [entries / keyCount, hits / reads, hitsOfWTinyLfu(trace, entries) / reads];
    console.log(
      `| ${skew} | ${shares.map((share) => percent(share)).join(' | ')} | ${percent(repeated / reads, 3)} |`,
    );
  }
}
