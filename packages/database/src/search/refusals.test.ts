import { expect, test } from 'vitest';
import { withDatabase } from '../testing/test-database.ts';

test.each([false, true])('a search that only excludes words is refused, index: %s', (isIndexed) =>
  withDatabase({}, async ({ database }) => {
    const books = await database.createCollection({ name: 'books' });
    await books.put('a', { text: 'love and war' });
    await books.put('b', { text: 'war' });
    if (isIndexed) await books.createIndex({ type: 'text', fields: ['text'] });
    const search = (words: string, not = ''): Promise<unknown> =>
      database
        .query(`FOR b IN books FILTER ${not} FULLTEXT(b.text, @words) RETURN b._key`, { words })
        .all();
    for (const words of ['-love', '* -lov*', '-"love and" -peace'])
      await expect(search(words), words).rejects.toMatchObject({
        code: 'AQL_INVALID_ARGUMENT',
        message: expect.stringContaining('NOT FULLTEXT'),
      });
    expect(await search('love', 'NOT')).toEqual(['b']);
    expect(await search('-love war')).toEqual(['b']);
    expect(await search('--')).toEqual([]);
  }),
);

test.each([1, 3])('a geo index build names the invalid entity on %i shards', (shards) =>
  withDatabase({ shards }, async ({ database }) => {
    const places = await database.createCollection({ name: 'places' });
    await places.put('good', { at: [13, 52] });
    await places.put('bad', { at: [52, 113] });
    const create = (): Promise<unknown> => places.createIndex({ type: 'geo', fields: ['at'] });
    await expect(create()).rejects.toMatchObject({
      code: 'INVALID_FIELD',
      message: expect.stringMatching(/"bad".*latitude.*correct or delete that entity/),
    });
    await places.patch('bad', { at: [113, 52] });
    await create();
  }),
);
