import { MemoryBudget, Prng } from '@themisdb/base';
import { isRecordKey } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const dimensions = 256;
const count = 8000;
/** The memory of the wholly cached index. */
const indexBytes = 585 * count;
/** A page of codes or of owners is smaller than this, and the sketches of a list are larger. */
const pageBytesMax = 1600;

test(
  'a vector index of four times its cache keeps its sketches, and reads small pages',
  longTest,
  () =>
    withCountingSql(
      1,
      async ({ sql, open, env, files: { engine } }) => {
        const prng = new Prng(1);
        // Like the embedding of a text, each vector is the sum of a few words.
        const words = Array.from({ length: 500 }, () =>
          Array.from({ length: dimensions }, () => prng.between(-99, 99)),
        );
        const random = (): string => {
          const [a, b, c] = [prng.pick(words), prng.pick(words), prng.pick(words)];
          return `[${a.map((each, i) => 2 * each + b[i]! + c[i]!).join()}]`;
        };
        await sql.rows(`CREATE TABLE items (id int PRIMARY KEY, e vector(${dimensions}))`);
        const lines = Array.from({ length: count }, (_, id) => `${id}\t${random()}\n`);
        await new TestConnection(open).must('COPY items FROM STDIN', lines);
        await sql.rows('CREATE INDEX ON items USING hnsw (e vector_cosine_ops)');
        await env.timers.sleep(60_000);
        const searches = 30;
        const search = async (): Promise<void> => {
          for (let i = 0; i < searches; i++)
            await sql.rows(`SELECT id FROM items ORDER BY e <=> '${random()}' LIMIT 10`);
        };
        await search();
        const sizes: number[] = [];
        const multiGet = engine.multiGet.bind(engine);
        engine.multiGet = async (keys, options) => {
          const values = await multiGet(keys, options);
          if (!isRecordKey(keys[0]!)) for (const value of values) sizes.push(value?.length ?? 0);
          return values;
        };
        await search();
        const pages = sizes.filter((bytes) => bytes < pageBytesMax).length / searches;
        expect(sizes.length / searches - pages, 'larger blocks').toBeLessThan(1);
        expect(pages).toBeGreaterThan(10);
        expect(pages).toBeLessThan(60);
      },
      // A sixth of the budget is kept for merges.
      { indexMemory: new MemoryBudget((6 / 5) * (indexBytes / 4)) },
    ),
);
