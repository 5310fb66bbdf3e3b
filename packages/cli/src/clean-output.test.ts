import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from './testing/cli.ts';

test('stored control characters reach the output only as escapes, except in an export', async () => {
  const cli = await startTestCli();
  onTestFinished(() => cli.stop());
  const shell = async (...args: string[]): Promise<string> => {
    const { out, err } = await cli.run(['shell', ...args]);
    return out + err;
  };
  const stored = '\u001b[31m\u009bred\r';
  await shell('-e', String.raw`CREATE TABLE u AS SELECT E'\u001b[31m\u009bred\r' AS name`);
  for (const query of ['TABLE u', 'SELECT name::int FROM u'])
    expect(await shell('-e', query)).toContain(String.raw`\u001b[31m\u009bred\u000d`);
  const json = await shell('--json', '-e', 'TABLE u');
  expect([JSON.parse(json), json.includes('\u009b')]).toEqual([{ name: stored }, false]);
  expect((await cli.run(['export', 'u', '-f', 'csv'])).out).toContain(stored);
});
