import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  appendFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '@themisdb/base';
import { loadConfig, startServer } from '@themisdb/server';
import { KeyPassphrases } from '@themisdb/server/env';
import { freePorts } from '@themisdb/testing/server-process';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterFolder } from '../secure/cluster-folder.ts';
import { run } from '../testing/cli.ts';

const keyPassphraseCommand = 'echo "the long passphrase of $KEY_HOLDER"';
const variables = {
  PATH: process.env['PATH']!,
  THEMIS_KEY_PASSPHRASE_COMMAND: keyPassphraseCommand,
};

/** Makes the folder `shop` for two nodes, with encrypted keys. */
async function secure() {
  const root = mkdtempSync(join(tmpdir(), 'themis-authorities-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const ports = await freePorts(4);
  const nodes = [0, 1].map((n) => ({
    host: '127.0.0.1',
    port: ports[n]!,
    peerPort: ports[n + 2]!,
  }));
  const shop = join(root, 'shop');
  const keyPassphrases = new KeyPassphrases({ keyPassphrase: '', keyPassphraseCommand });
  ClusterFolder.create(shop, 'shop', { nodes, passphrase: 'old', keyPassphrases }).addPerson(
    'user',
    'reports',
  );
  const start = (folder: string, given: Record<string, string> = variables) =>
    startServer(
      loadConfig({
        file: join(folder, 'themis.yaml'),
        flags: { certs: folder, engine: 'memory' },
        variables: given,
      }).config,
      { log: silentLog },
    );
  return { root, shop, start };
}

test.skipIf(process.platform === 'win32')(
  'the authorities are replaced in three rounds, under encrypted keys',
  async () => {
    const { root, shop, start } = await secure();
    for (const name of ['node1', 'node2', 'admin'])
      cpSync(join(shop, name), join(root, name), { recursive: true });
    await expect(start(join(root, 'node1'), {})).rejects.toThrow(
      'the key of node1 needs a passphrase',
    );
    await expect(
      start(join(root, 'node1'), { THEMIS_KEY_PASSPHRASE: 'the long passphrase of node2' }),
    ).rejects.toThrow('does not open');
    for (const server of await Promise.all([1, 2].map((n) => start(join(root, `node${n}`)))))
      onTestFinished(() => server.stop({ graceMs: 0 }));
    const isAccepted = async (folder: string): Promise<boolean> =>
      (await run(['topology'], '', { ...variables, THEMIS_CERTS: folder })).code === 0;
    await expect.poll(() => isAccepted(join(root, 'admin')), { timeout: 60_000 }).toBe(true);
    expect((await run(['topology'], '', { THEMIS_CERTS: join(root, 'admin') })).err).toContain(
      'the key of admin needs a passphrase',
    );
    const copy = `mkdir -p ${root}/node$NODE && cp $NODE_FOLDER/*.crt $NODE_FOLDER/*.key ${root}/node$NODE`;
    const round = (n: number, command: string, input = '') =>
      run(['replace-authorities', shop, '--round', String(n), '--copy', command], input, variables);
    const finish = async (n: number, input = '') => {
      await expect
        .poll(async () => (await round(n, copy, input)).code, { timeout: 60_000 })
        .toBe(0);
    };

    expect((await round(2, copy)).err).toContain('run round 1 first');
    expect((await round(3, 'true')).out).toContain('begin with round 1');
    const notes = readFileSync(join(shop, 'cluster-notes'), 'utf8');
    const { nodes, ...others } = JSON.parse(notes) as { nodes: unknown[] };
    writeFileSync(join(shop, 'cluster-notes'), JSON.stringify({ ...others, nodes: [nodes[0]] }));
    expect((await round(3, 'true')).err).toContain(
      'node 2 has not finished round 2: it is missing',
    );
    writeFileSync(join(shop, 'cluster-notes'), notes);
    // This node is no member.
    await run(['secure', '--in', shop, '--add', '127.0.0.1:9003'], 'old', variables);
    await run(['secure', '--in', shop, '--operator', 'olga'], 'old', variables);
    const asAdmin = { ...variables, THEMIS_CERTS: join(shop, 'admin') };
    expect((await run(['revoke', join(shop, 'olga')], '', asAdmin)).code).toBe(0);
    rmSync(join(shop, 'ca'), { recursive: true });
    expect((await round(2, copy)).err).toContain('run round 1 first');
    const first = await round(1, `[ $NODE = 2 ] || (${copy})`);
    expect([first.code, first.out]).toEqual([
      3,
      expect.stringContaining('node 2   does not trust the new authorities yet'),
    ]);
    const passphrase = /shown once: +(\S+)/.exec(first.out)![1]!;
    expect((await round(2, copy, passphrase)).err).toContain('node 2 has not finished round 1');
    expect((await run(['secure', '--in', shop, '--renew'], 'old')).err).toContain(
      'are being replaced',
    );
    await finish(1);
    expect((await round(3, copy)).err).toContain('still has its old certificate');
    cpSync(join(shop, 'admin/root.crt'), join(root, 'admin/root.crt'));
    const before = readFileSync(join(shop, 'reports/client.crt'), 'utf8');
    await finish(2, passphrase);
    expect(readFileSync(join(shop, 'reports/client.crt'), 'utf8')).not.toBe(before);
    expect(await isAccepted(join(root, 'admin'))).toBe(true);
    expect(await isAccepted(join(shop, 'olga'))).toBe(false);
    await finish(2);
    await finish(3);
    expect([shop, root].map((each) => existsSync(join(each, 'node3')))).toEqual([true, false]);
    expect([await isAccepted(join(root, 'admin')), await isAccepted(join(shop, 'admin'))]).toEqual([
      false,
      true,
    ]);
    expect((await run(['secure', '--in', shop, '--renew'], passphrase, variables)).code).toBe(0);
    for (const file of ['node1/node.key', 'admin/client.key'])
      expect(readFileSync(join(shop, file), 'utf8')).toContain('ENCRYPTED PRIVATE KEY');
  },
  180_000,
);

test.skipIf(process.platform === 'win32')(
  'a new node gets its peer port and the shared settings',
  async () => {
    const { shop } = await secure();
    appendFileSync(
      join(shop, 'node1/themis.yaml'),
      '  replicas: 5\nbackup:\n  target: "/backups/a b"\n',
    );
    const add = ['secure', '--in', shop, '--add', '127.0.0.1:9003', '--peer-port', '9103'];
    expect((await run(add, '', variables)).err).toContain('write the answer to standard input');
    expect((await run(add, 'old', { THEMIS_KEY_PASSPHRASE: 'short' })).err).toContain(
      'at least 20 characters',
    );
    expect(existsSync(join(shop, 'node3'))).toBe(false);
    expect((await run(add, 'old', variables)).out).toContain('backup, cluster.replicas');
    const { config } = loadConfig({ file: join(shop, 'node3/themis.yaml') });
    expect(config).toMatchObject({
      port: 9003,
      backup: { target: '/backups/a b' },
      cluster: { node: 3, listen: '127.0.0.1:9103', join: true, replicas: 5 },
    });
  },
);
