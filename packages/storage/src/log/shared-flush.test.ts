import type { KvEngine } from '@themisdb/kv';
import { expect, test } from 'vitest';
import { sharedFlush } from './shared-flush.ts';

/** An engine whose flushes complete only when the test releases them. */
class SlowFlushes {
  readonly ends: ((error?: Error) => void)[] = [];

  flush(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.ends.push((error) => (error === undefined ? resolve() : reject(error)));
    });
  }
}

test('calls made during a flush share the next one', async () => {
  const engine = new SlowFlushes();
  const flush = (): Promise<void> => sharedFlush(engine as unknown as KvEngine);
  const first = flush();
  const ended: string[] = [];
  const others = ['a', 'b', 'c'].map((name) => flush().then(() => ended.push(name)));
  engine.ends[0]!();
  await first;
  await Promise.resolve();
  // The later callers must still wait, because their writes may have arrived after the first flush began.
  expect(ended).toEqual([]);
  engine.ends[1]!();
  await Promise.all(others);
  expect(engine.ends.length).toBe(2);
  const last = flush();
  engine.ends[2]!();
  await last;
});

test('a failed flush does not fail the next one', async () => {
  const engine = new SlowFlushes();
  const first = sharedFlush(engine as unknown as KvEngine);
  const second = sharedFlush(engine as unknown as KvEngine);
  engine.ends[0]!(new Error('planted'));
  await expect(first).rejects.toThrow('planted');
  await Promise.resolve();
  engine.ends[1]!();
  await second;
});
