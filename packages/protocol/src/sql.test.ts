import { expect, test } from 'vitest';
import { looksLikeSql, sqlObjects } from './sql.ts';

test('SQL and AQL are told apart where they share a first word', () => {
  const sql = [
    '-- a\n(SELECT 1)',
    '-- a\nEXECUTE p',
    'end',
    'SELCT 1',
    'insert into t values (1)',
    'update "T" x set a = 1',
    'with a(b) as (select 1) table a',
  ];
  const aql = [
    'FOR d IN t RETURN d',
    'INSERT {} INTO t',
    'UPDATE "k" WITH {set: 1} IN t',
    'WITH users FOR v IN 1 OUTBOUND "a/b" e RETURN v',
    '',
    ...'FOR LET RETURN COLLECT FILTER SORT LIMIT WINDOW REMOVE REPLACE UPSERT'
      .split(' ')
      .map((word) => `${word} x`),
  ];
  expect([...sql, ...aql].filter(looksLikeSql)).toEqual(sql);
});

test('columns with the same name all appear in an object', () => {
  const columns = ['id', 'id'].map((name) => ({ name, type: 'integer' }));
  expect(
    sqlObjects({ columns, rows: [[1, 2]], row_count: 1, command_tag: '', notices: [] }),
  ).toEqual([{ id: 1, id_2: 2 }]);
});
