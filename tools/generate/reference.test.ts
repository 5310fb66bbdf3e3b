import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { routes } from '../../packages/server/src/http/routes/index.ts';
import { startTestServer } from '../../packages/server/src/testing/test-server.ts';
import { javaErrors } from './client-errors/java.ts';
import { pythonErrors } from './client-errors/python.ts';
import { rustErrors } from './client-errors/rust.ts';
import { configurationPage } from './configuration-page.ts';
import { dashboardJson } from './dashboard.ts';
import { errorsPage } from './errors-page.ts';
import { httpExamples } from './http-examples.ts';
import { httpPage } from './http-page.ts';

// With UPDATE_DOCS=1 this writes the files; otherwise it checks that they are up to date.
test.each([
  ['docs/reference/http.md', () => httpPage(routes)],
  ['docs/reference/errors.md', errorsPage],
  ['docs/reference/configuration.md', configurationPage],
  ['deploy/grafana/themisdb.json', dashboardJson],
  ['clients/python/src/themisdb/errors.py', pythonErrors],
  ['clients/java/themisdb/src/main/java/org/themisdb/ErrorCode.java', javaErrors],
  ['clients/rust/src/error_code.rs', rustErrors],
])('%s is up to date', (name, make) => {
  const url = new URL(`../../${name}`, import.meta.url);
  const text = make();
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(url, text);
  const hint = 'regenerate it with: UPDATE_DOCS=1 npx vitest run tools/generate';
  expect(readFileSync(url, 'utf8'), hint).toBe(text);
});

test('the HTTP page lists every route and defines the shapes that it refers to', () => {
  const page = httpPage(routes);
  for (const { method, path } of routes) expect(page).toContain(`### ${method} ${path}\n`);
  expect(page).toContain('**QueryResponse**');
});

test('the examples of the HTTP page work, one after the other', async () => {
  const server = await startTestServer();
  for (const { route, path, body, type = 'application/json' } of httpExamples) {
    const [method] = route.split(' ') as [string];
    const sent = body === undefined ? {} : { body, headers: { 'content-type': type } };
    const { status, text } = await server.send(method, path, sent);
    expect([route, status < 300, text]).toEqual([route, true, text]);
    expect(text).not.toContain('"error"');
    expect(routes.map((known) => `${known.method} ${known.path}`)).toContain(route);
  }
  await server.stop();
});
