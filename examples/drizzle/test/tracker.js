import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { beforeEach, test } from 'node:test';
import { Tracker } from '../src/tracker.js';

const tracker = new Tracker(process.env.DATABASE_URL);
const failsWith = (code) => (error) => error.cause.code === code;
let ada;

beforeEach(async () => {
  await tracker.clear();
  ada = await tracker.signUp('ada@example.com', 'Ada');
});

await test('signing up again changes the name', async () => {
  assert.deepEqual(await tracker.signUp('ada@example.com', 'Lovelace'), {
    ...ada,
    name: 'Lovelace',
  });
});

await test('an issue needs a title', async () => {
  await assert.rejects(tracker.report({ title: '' }), failsWith('23514'));
});

await test('an issue is read with its assignee and its comments', async () => {
  const { id } = await tracker.report({ title: 'Engine', assigneeId: ada.id });
  await tracker.comment(id, ada.id, 'First');
  await tracker.comment(id, ada.id, 'Second');
  const { assignee, comments, status, createdAt } = await tracker.issue(id);
  assert.deepEqual([assignee, status], [{ name: 'Ada' }, 'open']);
  assert.deepEqual(
    comments,
    ['First', 'Second'].map((body) => ({ body, author: { name: 'Ada' } })),
  );
  assert.ok(createdAt instanceof Date);
});

await test('concurrent comments are all counted, and a failed one is not', async () => {
  const { id } = await tracker.report({ title: 'Busy' });
  await Promise.all(
    Array.from({ length: 20 }, (_, n) => tracker.comment(id, ada.id, `Number ${n}`)),
  );
  await assert.rejects(tracker.comment(id, randomUUID(), 'Anonymous'), failsWith('23503'));
  const { commentCount, comments } = await tracker.issue(id);
  assert.deepEqual([commentCount, comments.length], [20, 20]);
});

await test('urgent issues start first, and none starts twice', async () => {
  for (const priority of ['low', 'urgent', 'normal', 'high', 'low'])
    await tracker.report({ title: priority, priority });
  assert.equal((await tracker.startNext(ada.id)).title, 'urgent');
  const started = await Promise.all(Array.from({ length: 6 }, () => tracker.startNext(ada.id)));
  assert.deepEqual(started.flatMap((issue) => issue?.title ?? []).sort(), [
    'high',
    'low',
    'low',
    'normal',
  ]);
});

await test('the summary follows the order of the priorities', async () => {
  for (const priority of ['low', 'high', 'urgent', 'high'])
    await tracker.report({ title: 'Bug', priority, labels: ['bug', 'ui'] });
  await tracker.report({ title: 'Idea', labels: ['idea'] });
  assert.deepEqual(await tracker.summary('bug'), [
    { priority: 'urgent', count: 1 },
    { priority: 'high', count: 2 },
    { priority: 'low', count: 1 },
  ]);
});

await tracker.close();
