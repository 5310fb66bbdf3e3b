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

test('a parameter for an attribute keeps its JSON type, or needs a cast', () =>
  withAccounts({}, async ({ a }) => {
    await a.must('CREATE TABLE people () USING document');
    const rowsOf = async (text: string, ...params: Value[]): Promise<unknown> =>
      (await sendRequest(a.session, { text, params })).value.rows;
    const values = [36, 1.5, true, '36', [1, 'a'], { b: 2 }];
    const marks = values.map((_, i) => `($${i + 1})`).join();
    expect(
      await rowsOf(`INSERT INTO people (age) VALUES ${marks} RETURNING age`, ...values),
    ).toEqual(values.map((value) => [value]));
    expect(await rowsOf('SELECT age FROM people WHERE age > $1', 100)).toEqual([]);
    expect(await rowsOf('UPDATE people SET age = $1 WHERE age = $2 RETURNING age', 37, 36)).toEqual(
      [[37]],
    );
    for (const text of [
      'INSERT INTO people (age) VALUES (CASE WHEN true THEN $1 ELSE $2 END)',
      'INSERT INTO people (age) SELECT * FROM (VALUES ($1), ($2)) v LIMIT 1',
      'INSERT INTO people (age) WITH w AS (SELECT $1 AS a, $2 AS b) SELECT a FROM w',
    ]) {
      expect(await rowsOf(`${text} RETURNING age`, 7, 7), text).toEqual([[7]]);
      expect(await rowsOf(`${text} RETURNING age`, '7', '7'), text).toEqual([['7']]);
      expect(await a.query(`PREPARE p AS ${text}`), text).toBe('ERROR 42P18');
      await a.must(`PREPARE p (text, text) AS ${text}; DEALLOCATE p`);
      await a.must(`PREPARE p AS ${text.replaceAll(/\$\d/g, '$&::text')}; DEALLOCATE p`);
    }
    expect(await a.query('PREPARE p AS INSERT INTO people (age) VALUES ($1)')).toBe('ERROR 42P18');
    await a.must('PREPARE p AS UPDATE people SET age = $1::int WHERE age > $2');
  }));
