import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { ThemisClient } from '@themisdb/client';

const { THEMIS_URL: url = 'http://localhost:8080', PORT = 3000 } = process.env;
const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));

const { output } = await build({
  input: pathOf('page.jsx'),
  platform: 'browser',
  tsconfig: false,
  write: false,
  output: { codeSplitting: false },
});
const html = `<!doctype html><html lang="en"><title>Tasks</title>
<style>:root { color-scheme: light dark; font: 16px/2 system-ui; margin: 2rem }</style>
<main></main><script type="module" src="/page.js"></script>`;
createServer((request, response) => {
  const [type, body] = request.url === '/page.js' ? ['javascript', output[0].code] : ['html', html];
  response.writeHead(200, { 'content-type': `text/${type}; charset=utf-8` }).end(body);
}).listen(PORT, 'localhost');

const addUser = (client, name, role) =>
  client.request('POST', '/api/admin/users', {
    json: { name, grants: [{ role, namespaces: ['*'] }] },
  });
const { password } = await addUser(new ThemisClient(url), 'admin', 'admin');
const admin = new ThemisClient({ url, auth: { user: 'admin', password } });
console.log(`The password of the user admin is ${password}`);
for (const statement of readFileSync(pathOf('schema.sql'), 'utf8').trim().split(';\n'))
  await admin.sql(statement);

// A real application gets each user's token from single sign-on.
for (const user of ['ada', 'bob']) {
  await addUser(admin, user, 'editor');
  const { key } = await admin.request('POST', '/api/admin/api-keys', { json: { user } });
  console.log(`${user}: http://localhost:${PORT}/#${new URLSearchParams({ url, token: key })}`);
}
