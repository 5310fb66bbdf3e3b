import { expect, test } from 'vitest';
import { files, isTest, read } from './workspace.ts';

const sourcesOf = (...folders: string[]): [path: string, text: string][] =>
  folders
    .flatMap((folder) => files(`${folder}/src`, (name) => /\.tsx?$/.test(name)))
    .filter((path) => !isTest(path))
    .map((path) => [path, read(path)]);
const server = sourcesOf(
  ...['backup', 'server', 'auth', 'pki', 'database', 'sql-session', 'metadata'].map(
    (name) => `packages/${name}`,
  ),
);
const admin = sourcesOf('apps/admin');
const using = (sources: typeof server, pattern: RegExp): string[] =>
  sources.filter(([, text]) => pattern.test(text)).map(([path]) => path.split('/').at(-1)!);

// Review docs/internals/asvs.md before adding a file to one of these lists.
test.each([
  ['runs commands', /node:child_process/, ['command-output.ts', 'supervised-process.ts']],
  [
    'calls other sites',
    /await fetch\(/,
    ['s3-client.ts', 'replication.ts', 'audit-forwarder.ts', 'oidc-verifier.ts'],
  ],
  ['evaluates text', /\beval\(|new Function\(|runIn\w+Context|compileFunction/, []],
  // The guard takes `gc` from an empty context, and evaluates nothing.
  ['imports node:vm', /node:vm/, ['tune-gc.ts']],
  // The key identifier of RFC 5280 is only a label, so its hash need not be secure. S3 asks for an MD5 beside the signed SHA-256.
  ['has a broken hash', /'(md5|sha1)'/, ['s3-client.ts', 'issue.ts']],
  // Backup files exceed the size limit of GCM, and XAES derives its keys from single blocks.
  ['chooses a cipher mode', /createCipheriv|publicEncrypt/, ['backup-keys.ts', 'xaes.ts']],
  ['makes key pairs other than P-256', /generateKeyPair\w*\((?!'ec', \{ namedCurve: 'P-256')/, []],
])('only known code of the server %s', (_, pattern, allowed) => {
  expect(using(server, pattern)).toEqual(allowed);
});

test('secrets come from the generator of the system', () => {
  expect(
    using(
      server.filter(([path]) => /\/(auth|pki)\//.test(path)),
      /Math\.random|env\.random/,
    ),
  ).toEqual([]);
});

test.each([
  ['writes markup', /innerHTML|insertAdjacentHTML|document\.write|srcDoc/i],
  ['leaves for other sites', /location\.(href\s*=|assign|replace)|window\.open|javascript:/],
  ['loads from other sites', /(src=|fetch\()\W{1,2}https?:|sendBeacon/],
  ['embeds plugins', /\s<(object|embed|applet|iframe)\s/],
  ['gets in the way of pasting', /onPaste/],
])('the console never %s', (_, pattern) => {
  expect(using(admin, pattern)).toEqual([]);
});

test('each field for a password is masked, and known to password managers', () => {
  const all = admin.map(([, text]) => text).join('');
  expect(all.match(/type="password"/g)).toHaveLength(
    all.match(/autoComplete="\w+-password"/g)!.length,
  );
});

test('the page on security names every outgoing connection', () => {
  const destinations: Record<string, string> = {
    's3-client.ts': '`backup.target`',
    'node-network.ts': 'other nodes',
    'tls-network.ts': 'other nodes',
    'remote-connection.ts': 'publishers',
    'replication.ts': 'its primary',
    'otlp-tracer.ts': '`tracing.url`',
    'audit-forwarder.ts': '`audit.url`',
    'oidc-verifier.ts': 'OIDC issuer',
    'postgres-metadata.ts': 'metadata store',
  };
  const connecting = using(server, /await fetch\(|import\('pg'\)|OTLPTraceExporter\(| connect\(\{/);
  expect(connecting.sort()).toEqual(Object.keys(destinations).sort());
  const page = read('docs/explanation/security.md');
  const [paragraph] = /^A node opens connections[^]*?\n\n/m.exec(page)!;
  for (const name of Object.values(destinations)) expect(paragraph).toContain(name);
  expect(page).toContain("passwords of publishers, and a standby's API key");
});
