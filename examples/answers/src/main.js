import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import pg from 'pg';
import { embed } from './embed.js';
import { loadFolder } from './load.js';
import { render } from './page.js';

const { DATABASE_URL = 'postgres://postgres@localhost:8080/postgres', PORT = 3000 } = process.env;
const sqlFile = (name) => readFile(new URL(name, import.meta.url), 'utf8');
const search = await sqlFile('search.sql');
const pool = new pg.Pool({ connectionString: DATABASE_URL }).on('error', console.error);

const client = await pool.connect();
await client.query(await sqlFile('schema.sql'));
await loadFolder(client, process.argv[2] ?? '.');
client.release();

async function answer(question) {
  await pool.query('INSERT INTO questions (question) VALUES ($1)', [question]);
  // A passage rarely has all words of a question.
  const anyWord = question.match(/[\p{L}\d]+/gu)?.join(' or ') ?? '';
  return (await pool.query(search, [await embed(question), anyWord])).rows;
}

async function pageAt(url) {
  const question =
    new URL(url, 'http://localhost').searchParams.get('q')?.trim().slice(0, 300) ?? '';
  const { rows } = await pool.query(
    'SELECT question FROM questions GROUP BY question ORDER BY count(*) DESC LIMIT 3',
  );
  return render(
    question,
    question === '' ? [] : await answer(question),
    rows.map((row) => row.question),
  );
}

const server = createServer((request, response) => {
  pageAt(request.url).then(
    (html) => response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(html),
    (error) => response.writeHead(500, { 'content-type': 'text/plain' }).end(error.message),
  );
}).listen(PORT, '127.0.0.1', () => console.log(`Ask at http://127.0.0.1:${server.address().port}`));
