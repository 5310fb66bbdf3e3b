import { expect, test } from 'vitest';
import { planConnection } from './connection-string.ts';

const hostsOf = (text: string): object[] =>
  planConnection(text).urls.map((url) => ({
    ...Object.fromEntries(url.searchParams),
    path: url.pathname,
  }));

test.each([
  'postgresql://u:p%40+@a:1,[::1]:2/db?options=-c%20x%3D1',
  'postgres:///db?host=a,::1&port=1,2&user=u&password=p@+&options=-c x=1',
  String.raw`host = a,::1 port=1,2 dbname=db user=u password=p\@+ options='-c x=1' keepalives=1`,
])('%s has two hosts', (text) => {
  const common = { user: 'u', password: 'p@+', options: '-c x=1', path: '/db' };
  expect(hostsOf(text)).toEqual([
    { ...common, host: 'a', port: '1' },
    { ...common, host: '::1', port: '2' },
  ]);
});

test.each([
  ['host=a sslcrl=list', 'option "sslcrl"'],
  ['postgres://a?require_auth=md5', 'option "require_auth"'],
  ['host=a gssencmode=require', 'value of gssencmode'],
  ['postgres://a/b%23c', 'name has ? or #'],
  ['host=a,b,c port=1,2', 'one for each host'],
  ["host=a password='open", 'syntax'],
  ['postgres://u:100%@a', '%25'],
])('%s is refused', (text, reason) => {
  expect(() => planConnection(text)).toThrow(reason);
});
