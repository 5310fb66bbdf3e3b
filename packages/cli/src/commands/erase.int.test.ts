import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { open } from '@themisdb/server';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from '../testing/cli.ts';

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
      out: expect.stringMatching(/people +1 +0 +0\nNothing was removed/),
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
    const db = await open(data);
    onTestFinished(() => db.close());
    expect((await db.sql('TABLE people')).rows).toEqual([{ id: 2 }]);
  },
);
