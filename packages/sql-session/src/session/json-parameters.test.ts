import type { Value } from '@themisdb/base';
import { expect, test } from 'vitest';
import { withAccounts } from '../testing/accounts.ts';
import { sendRequest } from '../testing/entry-points.ts';

test('a list is refused as a range, because it does not say which bounds are included', () =>
  withAccounts({}, async ({ a }) => {
    await a.must('CREATE TYPE stay AS (nights daterange)');
    const send = (type: string, value: Value): ReturnType<typeof sendRequest> =>
      sendRequest(a.session, { text: `SELECT $1::${type}::text`, params: [value] });
    const days = ['2020-01-01', '2020-01-05'];
    const refusal = { details: { sqlstate: '22P02' } };
    await expect(send('daterange', days)).rejects.toMatchObject(refusal);
    await expect(send('int4range', [1, 5])).rejects.toMatchObject(refusal);
    await expect(send('stay', { nights: days })).rejects.toMatchObject(refusal);
    expect((await send('int4range[]', ['[1,5)'])).value.rows).toEqual([['{"[1,5)"}']]);
  }));
