import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { int32, message } from '../testing/postgres-client.ts';
import { connectToPostgres } from './remote-connection.ts';
import { sslAttemptsOf } from './ssl-modes.ts';

test.each([
  ['a request for Kerberos', message('R', int32(7))],
  ['a truncated message', message('T', 5)],
  ['a row without a query', message('D', 0)],
])('a publisher that sends %s fails only its connection', async (_, bytes) => {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end(bytes),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(
    connectToPostgres(`host=127.0.0.1 port=${port} sslmode=disable`, new AbortController().signal),
  ).rejects.toThrow('could not connect');
});

test('verify-ca without a root certificate is refused before any connection', () => {
  expect(() => sslAttemptsOf(new URL('postgres://a/b?sslmode=verify-ca&sslrootcert='))).toThrow(
    'sslmode "verify-ca" needs a root certificate',
  );
});
