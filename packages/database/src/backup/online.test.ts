import { utf8Encode } from '@themisdb/base';
import { restoreRules } from '@themisdb/models';
import { tokensEnd } from '@themisdb/sharding';
import { formatTimestamp } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { restoreBackup, takeBackup } from '../testing/backups.ts';
import { openTestDatabase, withDatabase, type TestDatabase } from '../testing/test-database.ts';
import { BackupSnapshot, documentsAsOf } from './backup.ts';
import { copyRestored, type CopyRequest } from './copy-restored.ts';
import { Restore } from './restore.ts';

async function all(lines: AsyncIterable<string> | Iterable<string>): Promise<string[]> {
  const chunks: string[] = [];
  for await (const chunk of lines) chunks.push(chunk);
  return chunks;
}

const sumOf = ({ database }: TestDatabase, name: string): Promise<unknown> =>
  database.query(`RETURN SUM(FOR d IN ${name} RETURN d.n)`).first();

async function fill({ database }: TestDatabase, name: string, count: number): Promise<void> {
  await database.createCollection({ name });
  await database.query(`FOR n IN 1..${count} INSERT { n } INTO ${name}`).all();
}

test('pieces that are read later, from the history, form the backup of the snapshot', () =>
  withDatabase({ shards: 3 }, async (source) => {
    await fill(source, 'items', 100);
    const snapshot = await BackupSnapshot.open(source.open, {});
    await source.database.query('FOR i IN items FILTER i.n <= 50 REMOVE i IN items').all();
    await source.database.query('FOR i IN items UPDATE i WITH { n: 0 } IN items').all();
    const part = await all(snapshot.header());
    const request = { version: snapshot.head.version, collectionIds: snapshot.collectionIds };
    const [low, high] = [tokensEnd / 4n, tokensEnd / 2n];
    const outer = [
      { start: 0n, end: low },
      { start: high, end: tokensEnd },
    ];
    part.push(...(await all(documentsAsOf(source.open, { ...request, ringRanges: outer }))));
    part.push(...(await all(snapshot.documents([{ start: low, end: high }]))));
    snapshot.close();
    const copy = await restoreBackup(source.env, [part]);
    expect(await sumOf(copy, 'items')).toBe(5050);
    await copy.open.close();
  }));

test('writes that a truncation has erased are reported as a gap of that collection only', () =>
  withDatabase({}, async (source) => {
    const { database, open, env } = source;
    await fill(source, 'erased', 3);
    await fill(source, 'kept', 3);
    const after = await open.store.changesEnd();
    const parts = [...(await takeBackup(source))];
    for (const name of ['erased', 'kept']) await database.collection(name).put('a', { n: 10 });
    const before = formatTimestamp(open.store.lastCommit);
    await database.collection('erased').truncate();
    await database.collection('erased').put('b', { n: 100 });
    const snapshot = await BackupSnapshot.open(open, { after, acceptsGaps: true });
    parts.push(await all(snapshot.whole()));
    snapshot.close();
    async function* bytesOf(part: readonly string[]): AsyncGenerator<Uint8Array> {
      yield await Promise.resolve(utf8Encode(part.join('')));
    }
    for (const [upTo, expected] of [
      [before, [6, 16, 'default/erased']],
      [undefined, [100, 16]],
    ] as const) {
      const copy = await openTestDatabase(env, { rules: restoreRules });
      const gaps: string[] = [];
      const restore = new Restore(copy.open, { upTo, onGap: (name) => gaps.push(name) });
      for (const part of parts) await restore.read(bytesOf(part));
      await restore.finish();
      expect([await sumOf(copy, 'erased'), await sumOf(copy, 'kept'), ...gaps]).toEqual(expected);
      await copy.open.close();
    }
  }));

test('an interrupted copy shows no partial collection, and resumes without overwriting anything', () =>
  withDatabase({ shards: 2 }, async (live) => {
    const scratch = await openTestDatabase(live.env);
    await fill(scratch, 'first', 3);
    await fill(scratch, 'second', 2100);
    const ids = new Map<string, number>();
    const copy = (
      signal: AbortSignal,
      onCopied: CopyRequest['onCopied'] = () => undefined,
    ): Promise<void> =>
      copyRestored(scratch.open, live.open, {
        from: 'default',
        to: 'default',
        isWholeNamespace: true,
        ledger: {
          get: (name) => ids.get(name),
          set: (name, id) => Promise.resolve(void ids.set(name, id)),
        },
        signal,
        onCopied,
      });
    const crash = new AbortController();
    const crashInSecond = (count: number): void =>
      void (count > 3 && crash.abort(new Error('crash')));
    await expect(copy(crash.signal, crashInSecond)).rejects.toThrow('crash');
    expect([await sumOf(live, 'first'), await sumOf(live, 'second')]).toEqual([6, 0]);

    const { signal } = new AbortController();
    await live.database.collection('first').put('a', { n: 10 });
    await live.database.collection('second').put('a', { n: 10 });
    await expect(copy(signal)).rejects.toMatchObject({ code: 'COLLECTION_EXISTS' });
    expect(await sumOf(live, 'second')).toBe(10);

    await live.database.collection('second').drop();
    await copy(signal);
    expect([await sumOf(live, 'first'), await sumOf(live, 'second')]).toEqual([16, 2_206_050]);
    await scratch.open.close();
  }));
