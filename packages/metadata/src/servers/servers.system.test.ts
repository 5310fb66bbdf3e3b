import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  runMetadataContract,
  startTestEtcd,
  startTestPostgres,
  type MetadataServer,
} from '../testing/index.ts';
import { openMetadata } from './index.ts';

const patient = { timeoutMs: 120_000 };

describe.each([
  ['etcd', startTestEtcd],
  ['PostgreSQL', startTestPostgres],
])('%s', (name, start) => {
  let server: MetadataServer | undefined;
  afterAll(() => server?.close());
  runMetadataContract(name, async () => {
    server = await start();
    return server && openMetadata(server.url, patient);
  });
});

test.each([
  ['mysql://me:secret@host', 'not mysql://'],
  ['host:2379', 'must begin with etcd://'],
  ['etcd://', 'host:port,host:port'],
  ['etcd://a:1,b:99999', 'member 2'],
  ['etcd://me:secret/@a', 'percent-encoded'],
  ['etcd://me:secret%@a', 'stray %'],
  ['etcd://a?ca=ca.crt', 'only with etcds://'],
  ['etcds://a?password=secret', 'the parameter password'],
  ['etcds://a?cert=my.crt', 'both cert and key'],
  ['etcds://a?ca=/no/such.crt', '/no/such.crt'],
  ['postgres://me:secret@', 'host:port/database'],
  ['postgres://me:12/secret@host', 'percent-encoded'],
])('%s is refused without showing a password', (url, hint) => {
  const open = (): unknown => openMetadata(url, patient);
  expect(open).toThrow(hint);
  expect(open).toThrow(
    expect.objectContaining({
      code: 'CONFIG_INVALID',
      message: expect.not.stringContaining('secret'),
    }),
  );
});

test.each([
  ['etcd://me:secret@127.0.0.1:1,127.0.0.1:2', 'etcd at 127.0.0.1:1,127.0.0.1:2'],
  ['postgres://me:secret@127.0.0.1:1/db', 'PostgreSQL at 127.0.0.1:1'],
])('the error names the server when the connection is refused at %s', async (url, server) => {
  const store = openMetadata(url, patient);
  onTestFinished(() => store.close());
  await expect(store.put('key', 'value', undefined)).rejects.toMatchObject({
    code: 'METADATA_UNAVAILABLE',
    retryable: true,
    message: expect.stringContaining(`${server}, cannot be used: connect ECONNREFUSED`),
  });
});

test('some other HTTP server is not taken for an empty etcd', async () => {
  const server = createServer((_, response) => response.end('{}')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const store = openMetadata(`etcd://127.0.0.1:${(server.address() as AddressInfo).port}`, patient);
  await expect(store.get('key')).rejects.toThrow('unexpected response 200');
});
