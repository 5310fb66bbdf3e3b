// Mounts a database in each framework, as docs/how-to/embed.md shows, and prints what a page gets there. `install.system.test.ts`
// copies this file into a project that has the packed package.
import { once } from 'node:events';
import { serve } from '@hono/node-server';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { openInMemory, ThemisClient } from 'themisdb';

const db = await openInMemory();
await db.sql('CREATE ROLE member; CREATE TABLE tasks (title text); GRANT ALL ON tasks TO member');
const database = db.mount('/db');

const servers = {
  async Express() {
    const app = express();
    app.use('/db', database.handle);
    app.use(express.json());
    app.post('/own', (request, response) => response.json(request.body));
    return app.listen(0, '127.0.0.1');
  },
  async Fastify() {
    const app = Fastify();
    app.addHook('onRequest', (request, reply, done) =>
      database.handle(request.raw, reply.raw, done),
    );
    app.post('/own', async (request) => request.body);
    await app.listen({ port: 0, host: '127.0.0.1' });
    return app.server;
  },
  async Hono() {
    const app = new Hono();
    app.all('/db/*', (context) => database.fetch(context.req.raw));
    app.post('/own', async (context) => context.json(await context.req.json()));
    return serve({ fetch: app.fetch, port: 0, hostname: '127.0.0.1' });
  },
};

for (const [name, start] of Object.entries(servers)) {
  const server = (await start()).on('upgrade', database.upgrade);
  if (!server.listening) await once(server, 'listening');
  const origin = `http://127.0.0.1:${server.address().port}`;
  const token = await db.tokenFor({ role: 'member', claims: { sub: 'ann' } });
  const page = new ThemisClient({ url: `${origin}/db`, auth: { token } });
  const lengths = page.live('SELECT title::int AS length FROM tasks');
  await lengths.next();
  // This body is larger than the default limits of the frameworks' parsers.
  await page.sql('INSERT INTO tasks VALUES (length($1::text)::text)', ['x'.repeat(1_100_000)]);
  const [{ length }] = (await lengths.next()).value;
  const { status } = await fetch(`${origin}/db/collections`);
  const headers = { 'content-type': 'application/json' };
  const own = await fetch(`${origin}/own`, { method: 'POST', headers, body: '{"own":true}' });
  console.log(name, length, status, await own.text());
  await page.close();
  await db.sql('DELETE FROM tasks');
  server.close().closeAllConnections();
}
await db.close();
