import { expect, test } from 'vitest';
import { Quota, type Value } from '@themisdb/base';
import type { QueryRun } from '@themisdb/query';
import { makeSimEnv } from '@themisdb/testing';
import { unrestricted, isOwner } from '../access/principal.ts';
import { Cursors } from './cursors.ts';

function makeCursors(): Cursors {
  return new Cursors({
    env: makeSimEnv(1),
    memory: new Quota(1e9),
    openMax: 2,
    idleMs: 60_000,
    mayTakeOver: isOwner,
    makeId: () => 'id',
    onFailure: () => undefined,
  });
}

const owner = { namespace: 'n', principal: unrestricted };
const neverAborts = new AbortController().signal;

test('a cursor that is closed while another request reads it appears in no response', async () => {
  const cursors = makeCursors();
  let goOn = (): void => undefined;
  const waits = new Promise<void>((resolve) => (goOn = resolve));
  async function* batches(): AsyncGenerator<Value[]> {
    yield [1];
    yield [2];
    await waits;
    yield [3];
    yield [4];
  }
  const run = { batches, close: () => Promise.resolve() } as unknown as QueryRun;
  expect(await cursors.start(run, owner)).toMatchObject({ rows: [1], cursor: 'id' });
  const reading = cursors.next('id', owner, neverAborts);
  await cursors.close('id', owner);
  goOn();
  await expect(reading).rejects.toMatchObject({ code: 'CURSOR_NOT_FOUND' });
  expect(cursors.count).toBe(0);
});
