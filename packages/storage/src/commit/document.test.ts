import { objectFrom } from '@themisdb/base';
import { expect, test } from 'vitest';
import { defaultLimits } from '../format/limits.ts';
import { BodyArena } from './document.ts';

test('a large body holds no more memory than its transaction is charged for', () => {
  const arena = new BodyArena(defaultLimits);
  const [large, small, next] = [300_000, 1, 1].map((count) =>
    arena.encode({}, objectFrom({ a: 'a ä'.repeat(count) }), 'k'),
  );
  expect(large!.buffer.byteLength).toBe(large!.length);
  expect(next!.buffer).toBe(small!.buffer);
  expect(small!.buffer.byteLength).toBeLessThan(large!.length);
});
