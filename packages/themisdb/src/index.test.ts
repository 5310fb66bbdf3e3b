import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { aql, open } from './index.ts';

test('a database in one folder, in this process, persists across restarts', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-embedded-'));
  try {
    const first = await open(folder);
    const films = await first.createCollection({ name: 'films' });
    await films.put('alien', { title: 'Alien', year: 1979 });
    await films.insertMany([{ title: 'Heat', year: 1995 }]);
    await first.close();

    const again = await open(folder);
    await again.createCollection({ name: 'films' }, { ifNotExists: true });
    const year = 1990;
    const rows = await again
      .query(aql`FOR f IN films FILTER f.year < ${year} RETURN f.title`)
      .all();
    expect(rows).toEqual(['Alien']);
    await again.transaction(async (transaction) => {
      const film = await transaction.collection('films').get('alien');
      await transaction.collection('films').patch('alien', { year: Number(film!['year']) + 1 });
    });
    expect((await again.collection('films').get('alien'))!['year']).toBe(1980);
    await again.close();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test('a folder with unrelated files is refused, and left as it is', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-embedded-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ['log', 'notes.txt']) writeFileSync(join(folder, name), '');
  await expect(open(folder)).rejects.toThrow('holds no database');
  expect(readdirSync(folder)).toEqual(['log', 'notes.txt']);
});
