import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join, posix, sep } from 'node:path';
import { embed } from './embed.js';

const passageLengthMax = 800;
const link = /\[([^\]]*)\]\(([^)#]*)[^)]*\)/g;

/** Joins the paragraphs under each heading to passages that fit the model. */
function passagesOf(text, title) {
  const passages = [];
  let heading = title;
  for (const paragraph of text.replace(link, '$1').split(/\n\s*\n/)) {
    const [, found, body] = /^(?:#+ ([^\n]*))?\s*(.*)$/s.exec(paragraph.trim());
    heading = found ?? heading;
    if (body === '') continue;
    const last = passages.at(-1);
    if (last?.heading === heading && last.body.length + body.length < passageLengthMax)
      last.body += `\n\n${body}`;
    else passages.push({ heading, body });
  }
  return passages;
}

/** Replaces a page and its passages in one transaction, unless its text is unchanged. */
async function loadPage(client, path, text) {
  const hash = createHash('sha256').update(text).digest('hex');
  const same = await client.query('SELECT FROM pages WHERE _key = $1 AND hash = $2', [path, hash]);
  if (same.rowCount > 0) return;
  console.log(`Reading ${path}`);
  const title = /^# (.*)/m.exec(text)?.[1] ?? path;
  const rows = [];
  for (const { heading, body } of passagesOf(text, title))
    rows.push([path, heading, body, await embed(`${title}. ${heading}. ${body}`)]);
  await client.query('BEGIN');
  await client.query('DELETE FROM pages WHERE _key = $1', [path]);
  await client.query('INSERT INTO pages (_key, title, hash) VALUES ($1, $2, $3)', [
    path,
    title,
    hash,
  ]);
  for (const row of rows)
    await client.query(
      'INSERT INTO passages (page, heading, body, embedding) VALUES ($1, $2, $3, $4)',
      row,
    );
  await client.query('COMMIT');
}

/** Makes the database match the `.md` and `.txt` files of a folder. */
export async function loadFolder(client, folder) {
  const links = new Map();
  for (const name of await readdir(folder, { recursive: true })) {
    if (!/\.(md|txt)$/.test(name)) continue;
    const [path, text] = [name.replaceAll(sep, '/'), await readFile(join(folder, name), 'utf8')];
    await loadPage(client, path, text);
    links.set(
      path,
      Array.from(text.matchAll(link), ([, , target]) => posix.join(path, '..', target)),
    );
  }
  await client.query('DELETE FROM pages WHERE _key <> ALL ($1)', [[...links.keys()]]);
  for (const [path, targets] of links)
    await client.query(
      'INSERT INTO links SELECT $1, _key FROM pages WHERE _key = ANY ($2) ON CONFLICT DO NOTHING',
      [path, targets],
    );
}
