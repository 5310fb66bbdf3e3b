import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { open } from '@themisdb/server';
import { effort, longTest } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli, type TestCli } from '../testing/cli.ts';

async function peopleIn(data: string): Promise<unknown> {
  const db = await open(data);
  onTestFinished(() => db.close());
  return (await db.sql('TABLE people')).rows;
}

test(
  'erase prints a receipt, and the next backup gives its target the list',
  longTest,
  async () => {
    const cli = await startTestCli();
    onTestFinished(() => cli.stop());
    const target = join(cli.folder, 'backups');
    const passphrase = cli.file('passphrase', 'correct horse battery');
    chmodSync(passphrase, 0o600);
    const secret = ['--passphrase-file', passphrase];
    await cli.run(
      ['shell'],
      'CREATE TABLE people (id int PRIMARY KEY);\nINSERT INTO people VALUES (1), (2);\n',
    );
    expect(await cli.run(['backup', target, ...secret])).toMatchObject({ code: 0 });
    const before = new Date().toISOString();

    expect((await cli.run(['erase', 'people', '1'])).err).toContain(
      'give either --dry-run or --yes',
    );
    expect(await cli.run(['erase', 'people', '1', '--dry-run'])).toMatchObject({
      err: '',
      out: expect.stringMatching(
        /people +1 +0 +0\n +warning: .*primary key.*\nNothing was removed/,
      ),
    });
    expect((await cli.run(['erase', 'people', '1', '--yes'])).out).toMatch(
      /purged at .* on node 1\n +still in backup .*backups.*run "themisdb backup"[^]*Signed receipt:\ney/,
    );
    expect((await cli.run(['erasures'])).out).toMatch(/done +people/);

    expect(await cli.run(['backup', target, ...secret])).toMatchObject({ code: 0 });
    const data = join(cli.folder, 'restored');
    expect(
      await cli.run(['restore', target, '--data', data, '--to', before, ...secret]),
    ).toMatchObject({ code: 0 });
    expect(await peopleIn(data)).toEqual([{ id: 2 }]);
  },
);

test(
  'the erasures of a restored cluster reach the backups of its original, and those of a stranger do not',
  needs('full effort', effort === 'full'),
  async () => {
    const original = await startTestCli();
    onTestFinished(() => original.stop());
    const [target, data] = [join(original.folder, 'backups'), join(original.folder, 'data')];
    const create =
      'CREATE TABLE people (id int PRIMARY KEY);\nINSERT INTO people VALUES (1), (2);\n';
    const run = async (cli: TestCli, ...args: string[]): Promise<string> => {
      const { code, out, err } = await cli.run(args);
      expect(code, err).toBe(0);
      return out + err;
    };
    await original.run(['shell'], create);
    await run(original, 'backup', target);
    const [chain] = readdirSync(target);
    const source = /[\da-f]{32}/.exec(readFileSync(join(target, chain!, 'source'), 'utf8'))![0];
    await run(original, 'restore', target, '--data', data);

    const successor = await startTestCli({ engine: 'rocksdb', data });
    const stranger = await startTestCli({ 'backup-target': target });
    onTestFinished(() => successor.stop());
    onTestFinished(() => stranger.stop());
    await stranger.run(['shell'], create);
    await Promise.all([
      run(stranger, 'erase', 'people', '2', '--yes'),
      run(successor, 'erase', 'people', '1', '--yes'),
    ]);
    await run(successor, 'backup', target);
    const again = join(original.folder, 'again');
    await run(original, 'restore', target, '--data', again, '--source', source);
    expect(await peopleIn(again)).toEqual([{ id: 2 }]);

    expect(
      await run(stranger, 'restore', '--namespace', 'default', '--as', 'copy', '--source', source),
    ).toContain('were not applied');
    const { out } = await stranger.run(
      ['shell', '--namespace', 'copy'],
      'SELECT sum(id) + 100 FROM people;\n',
    );
    expect(out).toContain('102');
  },
);
