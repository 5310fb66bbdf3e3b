import { expect, onTestFinished, test, vi } from 'vitest';
import { Endpoints, originOf } from './endpoints.ts';

const [a, b, c] = ['http://a', 'http://b', 'http://c'];
const write = { isWrite: true };
const read = { isWrite: false };

test('one endpoint is used until it fails, then the next, cyclically', () => {
  const endpoints = new Endpoints([a, b, c], { spreadReads: false });
  expect([endpoints.pick(read), endpoints.pick(write), endpoints.pick(read)]).toEqual([a, a, a]);
  endpoints.failed(a);
  expect(endpoints.pick(read)).toBe(b);
  endpoints.failed(a);
  expect(endpoints.pick(read)).toBe(b);
  endpoints.failed(b);
  endpoints.failed(c);
  expect(endpoints.pick(read)).toBe(a);
});

test('writes go to the leader, until it fails', () => {
  const endpoints = new Endpoints([a, b, c], { spreadReads: false });
  endpoints.recordLeader(c);
  expect([endpoints.pick(write), endpoints.pick(read)]).toEqual([c, a]);
  endpoints.failed(c);
  expect(endpoints.pick(write)).toBe(a);
  endpoints.recordLeader(undefined);
  endpoints.recordLeader('http://stranger');
  expect(endpoints.pick(write)).toBe(a);
});

test('a single endpoint is always used, whichever leader a response names', () => {
  const endpoints = new Endpoints([a], { spreadReads: false });
  endpoints.recordLeader(b);
  endpoints.failed(a);
  expect([endpoints.pick(write), endpoints.pick(read)]).toEqual([a, a]);
});

test('reads are spread when that is asked for', () => {
  const endpoints = new Endpoints([a, b, c], { spreadReads: true });
  endpoints.recordLeader(b);
  const picked = Array.from({ length: 4 }, () => endpoints.pick(read));
  expect(picked).toEqual([a, b, c, a]);
  expect(endpoints.pick(write)).toBe(b);
});

test('an address may leave out the scheme; invalid addresses are reported', () => {
  const given = ['localhost:8080', 'https://db.example/', '127.0.0.1', '[::1]:9090'];
  expect(given.map(originOf)).toEqual([
    'http://localhost:8080',
    'https://db.example',
    'http://127.0.0.1',
    'http://[::1]:9090',
  ]);
  for (const address of ['ftp://x', '', 'a b', 'localhost:port']) {
    expect(() => originOf(address)).toThrow(
      `${JSON.stringify(address)} is not a valid server address`,
    );
  }
});

test('the leader of a shard is asked if it is known; after a failure one call tries it again', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const endpoints = new Endpoints([a, b], { spreadReads: false });
  const pick = (shardLeader: string): string => endpoints.pick({ ...read, shardLeader });
  expect([pick(b), pick(c)]).toEqual([b, a]);
  endpoints.failed(b);
  expect(pick(b)).toBe(a);
  now.mockReturnValue(6000);
  expect([pick(b), pick(b)]).toEqual([b, a]);
  endpoints.succeeded(b);
  expect(pick(b)).toBe(b);
});

test('reads stay in the nearest region while one of its nodes is up, and writes go to their leader', () => {
  const endpoints = new Endpoints([a, b, c], { spreadReads: true });
  const keyed = { ...read, shardLeader: a, isSharded: true };
  endpoints.recordRegion('us;dur=1', a, 81);
  expect(endpoints.pick(keyed)).toBe(b);
  endpoints.recordRegion('eu;dur=200', b, 202);
  expect(endpoints.pick(keyed)).toBe(c);
  endpoints.recordRegion('eu;dur=0', c, 300);
  expect([1, 2, 3, 4].map(() => endpoints.pick(keyed)).sort()).toEqual([b, b, c, c]);
  expect([1, 2].map(() => endpoints.pick({ ...keyed, shardLeader: c }))).toEqual([c, c]);
  expect(endpoints.pick({ ...keyed, ...write })).toBe(a);
  endpoints.failed(b);
  endpoints.failed(c);
  expect(endpoints.pick(keyed)).toBe(a);
});
