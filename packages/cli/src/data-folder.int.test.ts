import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { open } from '@themisdb/server';
import { run } from './testing/cli.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-data-flag-'));
afterAll(() => rmSync(root, { recursive: true }));

test('commands work on a folder, whether or not a program has it open', async () => {
  const data = join(root, 'data');
  const file = join(root, 'films.jsonl');
  writeFileSync(file, '{"title":"Alien"}\n');
  expect(await run(['import', file, '--create', '--data', data])).toMatchObject({ code: 0 });

  // The commands join this database through its socket, because they use another path.
  symlinkSync(data, join(root, 'link'));
  const db = await open(join(root, 'link'));
  onTestFinished(() => db.close());
  await db.collection('films').insert({ title: 'Heat' });
  const variables = { THEMIS_URL: 'http://127.0.0.1:1', THEMIS_TOKEN: 'of another server' };
  const onFolder = (...args: string[]) => run([...args, '--data', data], '', variables);
  expect((await onFolder('shell', '--json', '-e', 'RETURN LENGTH(films)')).out).toBe('2\n');
  expect((await onFolder('shell', '--json', '-e', 'SELECT count(*) FROM films')).out).toBe(
    '{"count":2}\n',
  );
  expect((await onFolder('export', 'films')).out).toContain('Heat');
  expect(await onFolder('backup', join(root, 'backups'))).toMatchObject({ code: 0 });

  const restored = join(root, 'restored');
  expect(await run(['restore', join(root, 'backups'), '--data', restored])).toMatchObject({
    code: 0,
  });
  expect((await run(['export', 'films', '--data', restored])).out).toContain('Heat');
});

test('a copy of a folder gets a source of its own, so that a restore asks which one to take', async () => {
  const [data, copy, target] = ['original', 'copy', 'both'].map((name) => join(root, name));
  const sql = (folder: string, text: string) => run(['shell', '-e', text, '--data', folder]);
  await (await open(data!)).close();
  await sql(data!, 'CREATE TABLE t AS SELECT 1 n');
  await run(['backup', target!, '--data', data!]);
  cpSync(data!, copy!, { recursive: true });
  for (const folder of [data!, copy!]) {
    await sql(folder, 'UPDATE t SET n = n + 1');
    expect(await run(['backup', target!, '--data', folder])).toMatchObject({ code: 0 });
  }
  expect((await run(['restore', target!, '--data', join(root, 'none')])).err).toContain('--source');
});

test('a mistyped folder is not created', async () => {
  const data = join(root, 'dta');
  expect((await run(['shell', '--data', data])).err).toContain(`there is no database in ${data}`);
  expect(existsSync(data)).toBe(false);
});

test('run gives a program the address of the folder, and passes on its exit code', async () => {
  const data = join(root, 'run');
  const output = join(root, 'output');
  const program = `const headers = { authorization: 'Bearer ' + process.env.THEMIS_TOKEN };
    fetch(process.env.THEMIS_URL + '/collections', { headers }).then(({ status }) => {
      require('fs').writeFileSync(process.argv[1], [status, process.argv[2], process.env.DATABASE_URL].join(' '));
      process.exit(7);
    })`;
  const command = [process.execPath, '-e', program, output, '--verbose'];
  expect((await run(['run', '--data', data, '-n', 'shop', '--', ...command])).code).toBe(7);
  expect(readFileSync(output, 'utf8')).toMatch(
    /^200 --verbose postgres:\/\/postgres:\w+@127.0.0.1:\d+\/shop$/,
  );
  expect((await run(['run', '--data', data, '--', 'no-such-program'])).err).toContain(
    'cannot run no-such-program',
  );
});
