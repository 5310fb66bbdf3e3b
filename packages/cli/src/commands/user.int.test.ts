import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestCli, type TestCli } from '../testing/cli.ts';

let cli: TestCli;
beforeAll(async () => {
  cli = await startTestCli();
});
afterAll(() => cli.stop());

test('from an open server to users, logins and API keys', async () => {
  const query = ['shell', '-e', 'RETURN 1', '--json'];
  expect((await cli.run(query)).out).toBe('1\n');

  const first = await cli.run(['user', 'add', 'root', '--role', 'admin']);
  const password = /^root can log in\. Password, shown once: (\S+)\n$/.exec(first.out)?.[1];
  expect(password, first.out + first.err).toMatch(/^(\w{4}-){5}\w{4}$/);

  const refused = await cli.run(query);
  expect([refused.code, refused.err]).toEqual([1, expect.stringMatching(/themisdb login/)]);
  expect((await cli.run(['login', 'root'], 'wrong\n')).err).toMatch(/UNAUTHENTICATED/);
  expect((await cli.run(['login', 'root'], `${password}\n`)).code).toBe(0);
  expect(
    (await cli.run(['login', 'root', '--new-password'], `${password}\nblue lamp river\n`)).code,
  ).toBe(0);
  expect((await cli.run(['login', 'root'], `${password}\n`)).err).toMatch(/UNAUTHENTICATED/);
  expect(statSync(join(cli.folder, 'logins')).mode & 0o077).toBe(0);
  expect((await cli.run(query)).out).toBe('1\n');

  await cli.run(['user', 'add', 'anna', '--role', 'editor', '--namespace', 'shop']);
  expect((await cli.run(['user', 'list'])).out).toMatch(/anna +│ editor in shop/);
  const key = await cli.run(['key', 'add', '--user', 'anna', '--role', 'viewer', '-n', 'shop']);
  const asProgram = { THEMIS_TOKEN: key.out.trim() };
  expect((await cli.run([...query, '-n', 'shop'], '', asProgram)).out).toBe('1\n');
  expect((await cli.run(query, '', asProgram)).err).toMatch(/query:run in namespace default/);

  await cli.run(['role', 'set', 'support', '--permissions', 'entity:read,query:run']);
  expect((await cli.run(['role', 'list'])).out).toMatch(/support +entity:read,query:run/);
  expect((await cli.run(['user', 'grant', 'anna', '-r', 'suport'])).err).toMatch(/mean support/);
  expect((await cli.run(['role', 'remove', 'support'])).code).toBe(0);

  expect((await cli.run(['logout'])).code).toBe(0);
  expect((await cli.run(query)).err).toMatch(/UNAUTHENTICATED/);
});

test('an unknown action lists the valid ones', async () => {
  const { code, err } = await cli.run(['user', 'ad', 'anna']);
  expect([code, err]).toEqual([2, expect.stringMatching(/no such action: ad; allowed: list, add/)]);
});
