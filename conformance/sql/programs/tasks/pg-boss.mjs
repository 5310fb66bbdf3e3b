import { program, url } from './installed.mjs';

const { PgBoss } = program('pg-boss');
const boss = new PgBoss(url).on('error', (error) => console.log('error', error.message));
await boss.start();
await boss.createQueue('dead');
await boss.createQueue('mail', { retryLimit: 1, retryDelay: 0, deadLetter: 'dead' });
await boss.createQueue('single', { policy: 'short', partition: true });
console.log(
  (await boss.getQueues(['mail', 'single'])).map(({ name, policy }) => `${name} ${policy}`).sort(),
);

const id = await boss.send('mail', { to: 'ada' });
for (let attempt = 0; attempt < 2; attempt++) {
  const [job] = await boss.fetch('mail');
  await boss.fail('mail', job.id, { attempt });
  const { state, retryCount, output } = await boss.getJobById('mail', id);
  console.log(job.data, state, retryCount, output);
}
console.log((await boss.fetch('dead')).map(({ data }) => data));
console.log(typeof (await boss.send('single', {})), await boss.send('single', {}));

await boss.insert(
  'mail',
  Array.from({ length: 40 }, (_, n) => ({ data: { n } })),
);
const seen = [];
await new Promise((resolve) => {
  for (let worker = 0; worker < 3; worker++)
    void boss.work('mail', { batchSize: 7, pollingIntervalSeconds: 0.5 }, (jobs) => {
      if (seen.push(...jobs.map(({ data }) => data.n)) >= 40) resolve();
      return Promise.resolve();
    });
});
await boss.offWork('mail');
console.log(seen.length, new Set(seen).size);

await boss.schedule('mail', '0 3 1 1 *');
console.log((await boss.getSchedules()).map(({ cron }) => cron));
await boss.supervise();
await boss.deleteQueue('single');
console.log(await boss.getQueue('single'));
await boss.stop();
