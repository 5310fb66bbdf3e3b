// Measures the CPU time for taking the first job of a queue, as more and more jobs pass through it. Linux only.
//
//   npm run build && node bench/queue.mjs [JOBS]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { familyCpuSeconds } from './dist/cpu-time.js';
import { startThemis } from './dist/themis.js';

const jobs = Number(process.argv[2] ?? 1_000_000);
const [batch, measured] = [5000, 1000];
const folder = mkdtempSync(join(tmpdir(), 'themis-queue-'));
const themis = await startThemis(folder);
try {
  const queue = await themis.client.createCollection({ name: 'queue' });
  await queue.createIndex({ fields: ['n'] });
  let added = 0;
  const add = (length) => queue.import(Array.from({ length }, () => `{"n":${added++}}`).join('\n'));
  const take = (count) =>
    themis.client.query('FOR j IN queue SORT j.n LIMIT @count REMOVE j IN queue', { count }).all();
  // The first round warms up the compiler.
  const measure = async () => {
    for (const isMeasured of [false, true]) {
      await add(measured);
      const [before, cpuBefore] = [added - measured, familyCpuSeconds(themis.pid)];
      for (let i = 0; i < measured; i++) await take(1);
      const cpuMs = ((familyCpuSeconds(themis.pid) - cpuBefore) * 1000) / measured;
      if (isMeasured) console.log(`after ${before} jobs: ${cpuMs.toFixed(2)} ms for each`);
    }
  };
  for (const end of [0, jobs / 10, jobs]) {
    while (added < end) await add(batch).then(() => take(batch));
    await measure();
  }
} finally {
  await themis.stop();
  rmSync(folder, { recursive: true });
}
