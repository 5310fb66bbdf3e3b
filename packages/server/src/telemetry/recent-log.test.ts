import { silentLog } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { RecentLog } from './recent-log.ts';

test('kept lines have numbers, codes and stack frames, but no error message or other text', () => {
  const log = new RecentLog(silentLog, { nowMs: () => 0, monotonicMs: () => 0 });
  const bug = new TypeError('SECRET');
  for (const error of [bug, bug.stack, themisError('DISK_IO', { message: 'SECRET' })])
    log.write('error', 'it failed', {
      error,
      shard: 2,
      url: 'https://a:SECRET@b',
      details: { a: 'SECRET' },
    });
  const frames = expect.arrayContaining([expect.stringContaining('recent-log.test.ts')]);
  expect(log.lines).toMatchObject([
    { error: frames, shard: 2 },
    { error: frames },
    { error: 'DISK_IO' },
  ]);
  expect(JSON.stringify(log.lines)).not.toContain('SECRET');
});
