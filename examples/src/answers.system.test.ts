import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { makeConfig, startServer } from '@themisdb/server';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('the tutorial shows the statements of the application', () => {
  const code = ['schema.sql', 'search.sql', 'load.js']
    .map((name) => read(`examples/answers/src/${name}`))
    .join();
  const lines = [...read('docs/tutorial/answers.md').matchAll(/^```sql\n([^]*?)^```$/gm)].flatMap(
    ([, block]) => block!.split('\n'),
  );
  expect(lines.length).toBeGreaterThan(30);
  expect(lines.filter((line) => !code.includes(line))).toEqual([]);
});

test(
  'the application finds passages by meaning and by words, and follows changes of the files',
  needs('full effort, to download the model', effort === 'full'),
  async () => {
    const server = await startServer(
      makeConfig({ port: 0, engine: 'memory', 'cluster-shards': 3 }),
      { log: silentLog },
    );
    const folder = mkdtempSync(join(tmpdir(), 'themis-answers-'));
    onTestFinished(() =>
      server.stop({ graceMs: 0 }).then(() => rmSync(folder, { recursive: true })),
    );
    writeFileSync(
      join(folder, 'cats.md'),
      '# Cats\n\nKittens need meat three times a day, and no [bread](bread.md).',
    );
    writeFileSync(join(folder, 'bread.md'), '# Bread\n\nKnead the dough, and bake it for an hour.');
    writeFileSync(join(folder, 'cars.txt'), 'The lamp <XK42> means that the engine lacks oil.');
    /** Returns the lines up to the one with the address. */
    const start = async (): Promise<string[]> => {
      const env = {
        ...process.env,
        PORT: '0',
        DATABASE_URL: `postgres://postgres@127.0.0.1:${server.port}/postgres`,
      };
      const child = spawn(process.execPath, [join(root, 'scripts/answers.mjs'), folder], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      onTestFinished(() => void child.kill());
      const lines: string[] = [];
      for await (const line of createInterface(child.stdout))
        if (lines.push(line) && line.startsWith('Ask at ')) return lines;
      throw new Error('the application has ended');
    };
    const url = (await start()).at(-1)!.slice('Ask at '.length);
    const ask = async (q: string): Promise<string> => {
      const html = await (await fetch(`${url}/?${new URLSearchParams({ q })}`)).text();
      return html.split('<article>')[1] ?? html;
    };
    expect(await ask('What should I feed my pet?')).toMatch(/Kittens[^]*>Bread<\/a>/);
    expect(await ask('lamp')).toContain('&#60;XK42');
    rmSync(join(folder, 'bread.md'));
    expect(await start()).toHaveLength(1);
    expect(await ask('What should I feed my pet?')).toContain('<small>cats.md</small>');
  },
);
