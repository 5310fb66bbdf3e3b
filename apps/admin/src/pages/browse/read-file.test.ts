import { expect, test } from 'vitest';
import { questionIn } from '@themisdb/files';
import type { CollectionBody } from '@themisdb/protocol';
import { readFile, type FileContent, type ImportAnswers } from './read-file.ts';

const documents = { name: 'd', model: 'document' } as CollectionBody;
const table = {
  name: 't',
  model: 'relational',
  columns: [
    { name: 'a', type: 'string' },
    { name: 'day', type: 'date' },
  ],
} as unknown as CollectionBody;

const read = (
  name: string,
  text: string,
  target = documents,
  answers: ImportAnswers = {},
): Promise<FileContent> => readFile(new File([text], name), answers, target);

test('each record for a collection stays in its line, so that errors name it', async () => {
  const { lines, rows } = await read('a.csv', '\uFEFFid;zip\r\n1;007\r\n\r\n2;\r\n');
  expect([lines, rows]).toEqual(['\n{"id":1,"zip":"007"}\n\n{"id":2,"zip":null}', 2]);
  expect((await read('a.json', '[{"a": 1}, {"a": 2}]')).lines).toBe('{"a": 1}\n{"a": 2}');
});

test('an empty line is a null in a table if the file has one column', async () => {
  expect((await read('a.csv', 'a\n\n""\n', table)).records).toEqual([{ a: null }, { a: '' }]);
});

test('an ambiguous file is read once its question is answered', async () => {
  const text = 'A,Day\nx,04/03/2024\n';
  expect(await read('a.csv', text, table).catch(questionIn)).toMatchObject({ option: 'dateOrder' });
  expect((await read('a.csv', text, table, { dateOrder: 'dmy' })).records).toEqual([
    { a: 'x', day: '2024-03-04' },
  ]);
});

test('tabs do not show whether a point groups digits, so the dialog asks', async () => {
  const text = 'a\tn\nx\t12.000\ny\t7\n';
  expect(await read('a.tsv', text).catch(questionIn)).toMatchObject({ option: 'decimal' });
  const { first } = await read('a.tsv', text, documents, { decimal: 'comma' });
  expect(first).toMatchObject([{ n: 12_000 }, { n: 7 }]);
});

test('a date whose order is not decided never reaches SQL, which would take the month first', async () => {
  await expect(read('a.csv', 'a,day\nx,Mon 04/03/2024', table)).rejects.toThrow(/^line 2: write/);
});

test('a file that cannot be read says why', async () => {
  await expect(read('a.jsonl', 'hello')).rejects.toThrow('JSON');
  await expect(read('a.csv', 'a,day\nx\n', table)).rejects.toThrow(/^line 2: .* header 2$/);
});
