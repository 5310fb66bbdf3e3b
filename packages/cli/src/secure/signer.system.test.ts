import { execSync, spawnSync } from 'node:child_process';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer } from '@themisdb/server';
import { needs } from '@themisdb/testing/needs';
import { commandPath } from '../testing/processes.ts';

const library = '/usr/lib/softhsm/libsofthsm2.so';
const hasHsm = existsSync(library) && spawnSync('pkcs11-tool', ['--help']).error === undefined;

describe('themisdb secure --signer', needs('SoftHSM', hasHsm), () => {
  const cwd = mkdtempSync(join(tmpdir(), 'themis-signer-'));
  const env = { ...process.env, SOFTHSM2_CONF: join(cwd, 'softhsm.conf'), PIN: '1234' };
  const hsm = `pkcs11-tool --module ${library} --token-label themis --pin env:PIN --id 01`;
  const sign = `${hsm} --sign --mechanism ECDSA`;
  const shell = (line: string): string => String(execSync(line, { cwd, env, stdio: 'pipe' }));
  const secure = (args: readonly string[], input = '') =>
    spawnSync(process.execPath, [commandPath, 'secure', ...args], {
      cwd,
      env,
      input,
      encoding: 'utf8',
    });

  beforeAll(() => {
    writeFileSync(env.SOFTHSM2_CONF, `directories.tokendir = ${cwd}\n`);
    shell('softhsm2-util --init-token --free --label themis --pin 1234 --so-pin 5678');
    shell(`${hsm} --keypairgen --key-type EC:prime256v1`);
    shell(`${hsm} --read-object --type pubkey --output-file root.der`);
    for (const namedCurve of ['P-256', 'P-384']) {
      const { publicKey } = generateKeyPairSync('ec', { namedCurve });
      writeFileSync(join(cwd, namedCurve), publicKey.export({ type: 'spki', format: 'pem' }));
    }
  });
  afterAll(() => rmSync(cwd, { recursive: true }));

  test.each([
    ['raw', sign],
    ['der', `${sign} --signature-format openssl`],
  ])('the root key stays in the HSM (%s signatures)', async (name, signer) => {
    const made = secure(['--cluster', name, '--signer', signer, '--signer-key', 'root.der']);
    expect(made.stderr).toBe('');
    expect(existsSync(join(cwd, name, 'ca/root.key'))).toBe(false);
    const root = new X509Certificate(readFileSync(join(cwd, name, 'ca/root.crt')));
    expect(root.publicKey.export({ type: 'spki', format: 'der' })).toEqual(
      readFileSync(join(cwd, 'root.der')),
    );

    // Renewal needs only the intermediate authorities.
    const [, passphrase] = /shown once: +(\S+)/.exec(made.stdout)!;
    expect(secure(['--in', name, '--renew'], `${passphrase}\n`).status).toBe(0);
    const certs = join(cwd, name, 'node1');
    const server = await startServer(
      makeConfig({ port: 0, engine: 'memory', 'log-level': 'error', certs }),
    );
    const client = new ThemisClient({ url: server.url, certs: join(cwd, name, 'admin') });
    expect(await client.query('RETURN 1').all()).toEqual([1]);
    await client.close();
    await server.stop();
  });

  test.each([
    [['--signer', sign, '--signer-key', 'P-256'], 'not a signature by the key in P-256'],
    [['--signer', 'true', '--signer-key', 'root.der'], 'the 0 bytes'],
    [['--signer', `export PIN=4321; ${sign}`, '--signer-key', 'root.der'], 'CKR_PIN_INCORRECT'],
    [['--signer', sign, '--signer-key', 'P-384'], 'curve P-256'],
    [['--signer', sign, '--signer-key', 'absent'], 'ENOENT'],
    [['--signer', sign], 'give both'],
    [
      ['--signer', sign, '--signer-key', 'root.der', '--in', 'raw', '--renew'],
      'only a new cluster',
    ],
  ])('refusal %#: nothing is written', (args, message) => {
    const { status, stderr } = secure(args);
    expect(stderr).toContain(message);
    expect(stderr).not.toContain('4321');
    expect(status).toBe(2);
    expect(existsSync(join(cwd, 'themis'))).toBe(false);
  });
});
