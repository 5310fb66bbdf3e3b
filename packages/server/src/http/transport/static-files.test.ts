import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { StaticFiles } from './static-files.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-console-'));
let server: Server;
let url: string;

function serve(files: StaticFiles): Promise<Server> {
  const made = createServer((request, response) => {
    if (!files.take(request, response)) response.writeHead(418).end();
  });
  return new Promise((resolve) => made.listen(0, '127.0.0.1', () => resolve(made)));
}

const urlOf = (made: Server): string => `http://127.0.0.1:${(made.address() as AddressInfo).port}`;

beforeAll(async () => {
  mkdirSync(join(folder, 'assets'));
  writeFileSync(join(folder, 'index.html'), '<p>console</p>');
  writeFileSync(join(folder, 'assets/main-1.js.gz'), gzipSync('let one;'));
  server = await serve(new StaticFiles(folder));
  url = urlOf(server);
});

afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

test('a browser that requests / is redirected to the console, but other clients are not', async () => {
  const asked = (accept: string): Promise<Response> =>
    fetch(url, { headers: { accept }, redirect: 'manual' });
  const browser = await asked('text/html,application/xhtml+xml;q=0.9,*/*;q=0.8');
  expect([browser.status, browser.headers.get('location')]).toEqual([302, '/ui/']);
  expect((await asked('*/*')).status).toBe(418);
});

test('every console path serves index.html, which is always revalidated', async () => {
  for (const path of ['/ui', '/ui/', '/ui/browse/default/users?key=a%2Fb']) {
    const response = await fetch(url + path);
    expect(await response.text()).toBe('<p>console</p>');
    expect(response.headers.get('cache-control')).toBe('no-cache');
    expect(response.headers.get('content-security-policy')).toContain("script-src 'self';");
    expect(response.headers.get('referrer-policy')).toBe('no-referrer');
    const again = await fetch(url + path, {
      headers: { 'if-none-match': response.headers.get('etag')! },
    });
    expect(again.status).toBe(304);
  }
});

test('the documentation is served below /docs, and says how to build it if it is missing', async () => {
  const docs = join(folder, 'docs');
  const made = await serve(new StaticFiles(folder, docs));
  const get = async (path: string): Promise<unknown> => {
    const response = await fetch(urlOf(made) + path);
    return [response.status, await response.text()];
  };
  try {
    expect(await get('/docs/')).toEqual([404, expect.stringContaining('npm run docs')]);
    mkdirSync(join(docs, 'how-to'), { recursive: true });
    writeFileSync(join(docs, 'index.html'), 'index');
    writeFileSync(join(docs, 'how-to/grow.html'), 'grow');
    expect(await get('/docs')).toEqual([200, 'index']);
    for (const path of ['/docs/how-to/grow', '/docs/how-to/grow.html'])
      expect(await get(path)).toEqual([200, 'grow']);
    for (const path of ['/docs/how-to', '/docs/..%2Findex.html', `/docs/${'a'.repeat(300)}`])
      expect(await get(path)).toEqual([404, expect.stringContaining('no such page')]);
    expect(await get('/docsx')).toEqual([418, '']);
  } finally {
    made.close();
  }
});

test('content-hashed files are cached permanently and compressed', async () => {
  const response = await fetch(`${url}/ui/assets/main-1.js`);
  expect(await response.text()).toBe('let one;');
  expect(response.headers.get('content-encoding')).toBe('gzip');
  expect(response.headers.get('cache-control')).toContain('immutable');
  expect(response.headers.get('content-type')).toContain('text/javascript');
});

test('a client that takes no gzip gets the plain content of a compressed file', async () => {
  const headers = { 'accept-encoding': 'identity' };
  const response = await fetch(`${url}/ui/assets/main-1.js`, { headers });
  expect(response.headers.get('content-encoding')).toBeNull();
  expect(await response.text()).toBe('let one;');
});

describe('requests that are not for the console', () => {
  test('other methods and paths fall through to the API', async () => {
    expect((await fetch(`${url}/ui/`, { method: 'POST' })).status).toBe(418);
    expect((await fetch(`${url}/uix`)).status).toBe(418);
  });

  test('no path leads out of the folder', async () => {
    for (const path of ['/ui/assets/..%2f..%2findex.html', '/ui/assets//etc/passwd']) {
      expect((await fetch(url + path)).status).toBe(404);
    }
  });

  test('without built files, the response explains how to build them', async () => {
    const empty = await serve(new StaticFiles(join(folder, 'nowhere')));
    const response = await fetch(`${urlOf(empty)}/ui/`);
    empty.close();
    expect([response.status, await response.text()]).toEqual([
      404,
      expect.stringContaining('npm start'),
    ]);
  });
});
