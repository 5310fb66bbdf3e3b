import { expect, test } from 'vitest';
import { ThemisClient, type ClientOptions } from './index.ts';

test.each<[unknown, string]>([
  [{ timeoutMS: 5 }, 'no option timeoutMS; did you mean timeoutMs?'],
  [{ servers: ['db:8080'] }, 'no option servers; there are: url, urls,'],
  [{ retry: { attemptMax: 1 } }, 'did you mean retry.attemptsMax?'],
  [{ auth: { username: 'anna' } }, 'no option auth.username'],
  [{ tls: { rejectUnauthorized: false } }, 'there are: ca, cert, key'],
  [{ auth: 'secret' }, 'auth must be a plain object, not this String'],
  [{ timeoutMs: NaN }, 'timeoutMs must be a number of at least 1, not NaN'],
  [{ protocol: 'https' }, 'one of auto, http, frames'],
  [new URL('http://db:8080'), 'the options must be a plain object, not this URL'],
])('the options %j are refused', (options, part) => {
  const make = (): unknown => new ThemisClient(options as ClientOptions);
  expect(make).toThrow(part);
  expect(make).toThrow(expect.objectContaining({ code: 'INVALID_FIELD' }) as Error);
});

test('a role is refused instead of being ignored', async () => {
  const client = new ThemisClient('http://node');
  const options: object = { role: 'ann' };
  const refusal = 'no option role';
  expect(() => client.live('TABLE t', [], options)).toThrow(refusal);
  expect(() => client.query('FOR row IN t RETURN row', {}, options)).toThrow(refusal);
  await expect(client.sql('TABLE t', [], options)).rejects.toThrow(refusal);
  await expect(client.transaction(async () => {}, options)).rejects.toThrow(refusal);
  await client.close();
});
