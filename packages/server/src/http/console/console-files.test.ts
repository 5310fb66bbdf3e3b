import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ConsoleFiles } from './console-files.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-console-'));
let server: Server;
let url: string;

function serve(files: ConsoleFiles): Promise<Server> {
  const made = createServer((request, response) => {
    if (!files.take(request, response)) response.writeHead(418).end();
  });
  return new Promise((resolve) => made.listen(0, '127.0.0.1', () => resolve(made)));
}

const urlOf = (made: Server): string => `http://127.0.0.1:${(made.address() as AddressInfo).port}`;

beforeAll(async () => {
  mkdirSync(join(folder, 'assets'));
  writeFileSync(join(folder, 'index.html'), '<p>console</p>');
  writeFileSync(join(folder, 'assets/main-1.js'), 'let one;');
  writeFileSync(join(folder, 'assets/main-1.js.gz'), gzipSync('let one;'));
  server = await serve(new ConsoleFiles(folder));
  url = urlOf(server);
});

afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

test('a browser that asks for / is led to the console, a program is not', async () => {
  const asked = (accept: string): Promise<Response> =>
    fetch(url, { headers: { accept }, redirect: 'manual' });
  const browser = await asked('text/html,application/xhtml+xml;q=0.9,*/*;q=0.8');
  expect([browser.status, browser.headers.get('location')]).toEqual([302, '/ui/']);
  expect((await asked('*/*')).status).toBe(418);
});

test('every address in the console gets the one page, asked for anew each time', async () => {
  for (const path of ['/ui', '/ui/', '/ui/browse/default/users?key=a%2Fb']) {
    const answer = await fetch(url + path);
    expect(await answer.text()).toBe('<p>console</p>');
    expect(answer.headers.get('cache-control')).toBe('no-cache');
    expect(answer.headers.get('content-security-policy')).toContain("script-src 'self';");
    expect(answer.headers.get('referrer-policy')).toBe('no-referrer');
    const again = await fetch(url + path, {
      headers: { 'if-none-match': answer.headers.get('etag')! },
    });
    expect(again.status).toBe(304);
  }
});

test('files named by their content are kept for good, and come compressed', async () => {
  const answer = await fetch(`${url}/ui/assets/main-1.js`);
  expect(await answer.text()).toBe('let one;');
  expect(answer.headers.get('content-encoding')).toBe('gzip');
  expect(answer.headers.get('cache-control')).toContain('immutable');
  expect(answer.headers.get('content-type')).toContain('text/javascript');
});

describe('what is not the console', () => {
  test('other methods and paths go on to the API', async () => {
    expect((await fetch(`${url}/ui/`, { method: 'POST' })).status).toBe(418);
    expect((await fetch(`${url}/uix`)).status).toBe(418);
  });

  test('no path leads out of the folder', async () => {
    for (const path of ['/ui/assets/..%2f..%2findex.html', '/ui/assets//etc/passwd']) {
      expect((await fetch(url + path)).status).toBe(404);
    }
  });

  test('without built files the answer says how to get them', async () => {
    const empty = await serve(new ConsoleFiles(join(folder, 'nowhere')));
    const answer = await fetch(`${urlOf(empty)}/ui/`);
    empty.close();
    expect([answer.status, await answer.text()]).toEqual([
      404,
      expect.stringContaining('npm start'),
    ]);
  });
});
