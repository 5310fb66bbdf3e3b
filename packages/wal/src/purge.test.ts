import { utf8Encode } from '@themisdb/base';
import { expect, test } from 'vitest';
import { collect, onNode, open, record, records } from './testing/fixture.ts';

test(
  'a purge removes truncated records from the files, and keeps live and concurrent ones',
  onNode(async (env) => {
    const hasSecret = (): boolean =>
      env.disk.files().some(({ path }) => Buffer.from(env.disk.peek(path)).includes('secret'));
    const wal = await open(env);
    await wal.append([...records(7, 1, 5), { ...record(1, 1), payload: utf8Encode('secret') }]);
    await wal.truncateBefore(1, 2);
    expect(hasSecret()).toBe(true);
    await Promise.all([wal.purge!(), wal.append([record(7, 6)]), wal.purge!()]);
    expect(hasSecret()).toBe(false);
    await wal.close();
    const again = await open(env);
    expect(again.groups()).toEqual([7]);
    expect(await collect(again, 7)).toEqual(records(7, 1, 6));
  }),
);
