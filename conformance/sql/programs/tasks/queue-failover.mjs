// Sends and works off jobs while the test kills a node. It prints "halfway" when that should happen.
import { setTimeout as sleep } from 'node:timers/promises';
import { program, url } from './installed.mjs';

const { PgBoss } = program('pg-boss');
const boss = new PgBoss({
  connectionString: url,
  superviseIntervalSeconds: 2,
  monitorIntervalSeconds: 2,
}).on('error', () => undefined);
await boss.start();
await boss.createQueue('jobs', { retryLimit: 20, expireInSeconds: 5 });
const [sent, done] = [new Set(), new Set()];
await boss.work('jobs', { batchSize: 10, pollingIntervalSeconds: 0.5 }, (jobs) =>
  Promise.resolve(jobs.forEach(({ id }) => done.add(id))),
);
while (sent.size < 200) {
  const id = await boss.send('jobs', {}).catch(() => sleep(100));
  if (id !== undefined && sent.add(id).size === 100) console.log('halfway');
}
const lost = () => [...sent].filter((id) => !done.has(id)).length;
for (let waits = 0; lost() > 0 && waits < 1200; waits++) await sleep(100);
console.log(`lost ${lost()}`);
await boss.stop();
