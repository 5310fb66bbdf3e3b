import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '@themisdb/base';
import { afterAll, describe, expect, test } from 'vitest';
import { open } from './open.ts';

describe('on disk', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-open-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  test.each(['rocksdb', 'memory'] as const)(
    'SQL changes the schema with the engine %s',
    async (engine) => {
      const db = await open(join(folder, engine), { engine, log: silentLog });
      await db.sql('CREATE TABLE a (id int PRIMARY KEY)');
      await db.sql('CREATE VIEW v AS SELECT id FROM a');
      await db.sql('INSERT INTO a VALUES (1)');
      expect((await db.sql('TABLE v')).rows).toEqual([{ id: 1 }]);
      await db.sql('DROP TABLE a CASCADE');
      expect(db.collections()).toEqual([]);
      await db.close();
    },
  );

  test('acknowledged writes survive a reopen, and the folder cannot be opened twice', async () => {
    const first = await open(folder, { log: silentLog });
    const films = await first.createCollection({ name: 'films' });
    await films.createIndex({ type: 'persistent', fields: ['year'] });
    await films.put('alien', { year: 1979 });
    await expect(open(folder, { log: silentLog })).rejects.toMatchObject({ code: 'DATA_LOCKED' });
    await first.close();
    await expect(films.get('alien')).rejects.toMatchObject({ code: 'SHUTTING_DOWN' });
    expect(() => first.collection('films').info()).toThrow(/closed/);

    const second = await open(folder, { log: silentLog });
    expect(await second.collection('films').get('alien')).toMatchObject({ year: 1979 });
    const query = 'FOR f IN films FILTER f.year == 1979 RETURN f._key';
    expect(await second.query(query).all()).toEqual(['alien']);
    await second.collection('films').dropIndex(second.collection('films').info().indexes[0]!.id);
    await second.checkpoint();
    await second.close();
    await second.close();
  });
});
