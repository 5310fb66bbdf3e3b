import { dirname, join, normalize, posix } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from '@themisdb/aql';
import { files, read } from './workspace.ts';

const pages = files('docs', (name) => name.endsWith('.md'));

function blocksOf(page: string, language: string): string[] {
  const pattern = new RegExp(`^ *\`\`\`${language}\\n([^]*?)^ *\`\`\`$`, 'gm');
  return [...read(page).matchAll(pattern)].map((match) => match[1]!.trim());
}

/** The anchors of a page: those written as HTML, and those its headings get. */
function anchorsOf(page: string): Set<string> {
  const text = read(page);
  const written = [...text.matchAll(/<a id="([^"]+)"/g)].map((match) => match[1]!);
  const headings = [...text.matchAll(/^#+ (.+)$/gm)].map((match) =>
    match[1]!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return new Set([...written, ...headings]);
}

test('AQL in the documentation is AQL', () => {
  const queries = pages.flatMap((page) => blocksOf(page, 'aql'));
  expect(queries.length).toBeGreaterThan(8);
  for (const query of queries) {
    const text = query.startsWith('.explain ') ? query.slice('.explain '.length) : query;
    expect(() => parse(text), text).not.toThrow();
  }
});

test('JSON in the documentation is JSON', () => {
  const texts = pages.flatMap((page) => blocksOf(page, 'json'));
  expect(texts.length).toBeGreaterThan(5);
  for (const text of texts) {
    const values = text.startsWith('{\n') ? [text] : text.split('\n');
    for (const value of values) expect(() => JSON.parse(value) as unknown, value).not.toThrow();
  }
});

test('links into a page lead to a place in it', () => {
  const anchors = new Map(pages.map((page) => [page, anchorsOf(page)]));
  const broken = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\((?!https?:|mailto:)([^)#\s]*\.md)?#([^)\s]+)\)/g)]
      .map(([, target, anchor]) => ({
        target: target === undefined ? page : normalize(join(dirname(page), target)),
        anchor: anchor!,
      }))
      .filter(({ target, anchor }) => !(anchors.get(target) ?? anchorsOf(target)).has(anchor))
      .map(({ target, anchor }) => `${page}: ${target}#${anchor}`),
  );
  expect(broken).toEqual([]);
});

test('the indexes for users and for contributors lead to every page', () => {
  const lost = pages.filter((page) => {
    const folder = /^docs\/(internals\/|dependencies)/.test(page) ? 'docs/internals/' : 'docs/';
    const path = posix.relative(folder, page);
    return path !== 'README.md' && !read(`${folder}README.md`).includes(`(${path})`);
  });
  expect(lost).toEqual([]);
});

test('the guides to Next.js show whole files of the task list, and link those that they import', () => {
  const guides = ['docs/how-to/nextjs.md', 'docs/how-to/login.md'];
  const blocks = guides.flatMap((guide) => blocksOf(guide, '(?:tsx?|sql)'));
  const text = guides.map(read).join();
  expect(blocks.length).toBeGreaterThan(6);
  for (const block of blocks) {
    // The first line is a comment with the name of the file.
    const [comment, ...lines] = block.split('\n');
    const file = comment!.split(' ')[1]!;
    // The example has one more setting, because it is within this repository.
    if (file === 'next.config.ts') continue;
    expect(lines.join('\n').trim()).toBe(read(`examples/tasks/${file}`).trim());
    for (const [, path] of block.matchAll(/ from '(\..*)';/g))
      expect(text).toMatch(new RegExp(`${posix.join(file, '..', path!)}(/index)?\\.ts`));
  }
});

test('documented commands run our package, not the unrelated "themis" on npm', () => {
  const texts = ['docs', 'packages', 'apps', 'examples', 'clients'].flatMap((folder) =>
    files(folder, (name) => /\.(md|ts|tsx|mjs)$/.test(name)),
  );
  const foreign = /npx themis\s/;
  const own = 'packages/tidy/src/docs.test.ts';
  const wrong = [...texts, 'README.md', 'CONTRIBUTING.md'].filter(
    (path) => path !== own && foreign.test(read(path)),
  );
  expect(wrong).toEqual([]);
});
