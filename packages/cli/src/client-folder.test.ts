import { chmodSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clientFiles, makeAuthorities } from '@themisdb/pki';
import { expect, onTestFinished, test } from 'vitest';
import { clientFolder } from './client-folder.ts';

test('reports a world-readable key and an expired or truncated certificate before connecting', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-client-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const longAgo = Date.UTC(2020, 5);
  const identity = { kind: 'user', cluster: 'shop', name: 'anna' } as const;
  const files = clientFiles(makeAuthorities('shop', longAgo), identity, longAgo);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  chmodSync(join(folder, 'client.key'), 0o644);
  if (process.platform !== 'win32') expect(() => clientFolder(folder)).toThrow(/chmod 600/);
  chmodSync(join(folder, 'client.key'), 0o600);
  expect(() => clientFolder(folder)).toThrow(/client.crt expired on .* 2021/);
  truncateSync(join(folder, 'client.crt'), 400);
  expect(() => clientFolder(folder)).toThrow(/client.crt is not a certificate/);
});
