// The built documentation site, served as static files with the server's content security policy.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { effort, sampleByEffort } from '@themisdb/testing/effort';
import { withResults } from '@themisdb/testing/stored-results';
import { StaticFiles } from '../../../packages/server/src/http/transport/static-files.ts';
import {
  resultLines,
  scripts,
  withParams,
} from '../../../packages/sql-session/src/testing/postgres-reference.ts';
import { findChromium, launch } from '../../admin/e2e/browser.ts';
import { button, field, see } from '../../admin/e2e/find.ts';
import { needsChromium } from '../../admin/e2e/fixture.ts';
import { inspect, takePicture } from '../../admin/e2e/inspect.ts';
import { root, userEnv } from '../../admin/e2e/packed-project.ts';
import type { Answer, Outcome, Script } from '../src/engine/messages.ts';

interface Example extends Script {
  /** The block that follows it on its page, if that is a result. */
  readonly shown: string | undefined;
}

function examplesOf(page: string): Example[] {
  const text = readFileSync(join(root, 'docs', `${page}.md`), 'utf8');
  const example = /^```(sql|aql)\n([^]*?)^```\n(?:\n```(?:txt|json)\n([^]*?)^```)?/gm;
  return [...text.matchAll(example)].map(([, language, script, shown]) => ({
    language: language as Script['language'],
    text: script!,
    shown: shown?.trimEnd(),
  }));
}

const pagesWithExamples = ['tutorial', 'how-to']
  .flatMap((folder) => readdirSync(join(root, 'docs', folder)).map((name) => `${folder}/${name}`))
  .map((path) => path.replace(/\.md$/, ''))
  .filter((page) => examplesOf(page).length > 0);

describe('the site', needsChromium, () => {
  let site: string;
  let server: Server | undefined;
  let browser: Browser | undefined;
  let origin: string;
  /** The files that a page downloads for the engine, beginning with the worker. */
  let engineFiles: string[];

  beforeAll(async () => {
    site = mkdtempSync(join(tmpdir(), 'themis-site-'));
    const build = `import { buildDocs } from './scripts/lib/prepare.mjs'; buildDocs(process.argv[1]);`;
    const flags = ['--input-type=module', '--eval', build, site];
    await promisify(execFile)(process.execPath, flags, { cwd: root, env: userEnv });
    const files = new StaticFiles(undefined, site);
    server = createServer((request, response) => {
      if (!files.take(request, response)) response.writeHead(404).end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    engineFiles = readdirSync(join(site, 'playground/assets'))
      .filter((name) => /^(engine-worker|libpg-query|wasm)\b.*\.(js|wasm)$/.test(name))
      .map((name) => `playground/assets/${name}`);
    browser = await launch(findChromium()!);
  }, 1_800_000);

  afterAll(async () => {
    await browser?.close();
    server?.close();
    rmSync(site, { recursive: true, force: true });
  });

  /** Opens a page, whose uncaught errors fail the test. */
  async function open(path: string): Promise<Page> {
    const page = await browser!.newPage({ locale: 'en', viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(180_000);
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    onTestFinished(async () => {
      await page.close();
      expect(errors).toEqual([]);
    });
    await page.goto(`${origin}/docs/${path}`);
    return page;
  }

  /** Starts an empty database in the built worker, and returns the function that runs a script there. */
  async function openEngine(): Promise<(script: Script) => Promise<Outcome>> {
    const page = await open('llms.txt');
    const url = `/docs/${engineFiles[0]!}`;
    const worker = await page.evaluateHandle((at) => new Worker(at, { type: 'module' }), url);
    return (script) =>
      worker.evaluate(
        (engine, given) =>
          new Promise<Outcome>((resolve, reject) => {
            const answered = ({ data }: MessageEvent<Answer>): void =>
              resolve(data.value as Outcome);
            engine.addEventListener('message', answered, { once: true });
            engine.onerror = ({ message }) => reject(new Error(message));
            engine.postMessage({ id: 1, type: 'run', script: given }, []);
          }),
        script,
      );
  }

  describe('the engine in a worker', () => {
    test('is a download of at most 1.7 MB', () => {
      expect(engineFiles).toHaveLength(3);
      const sizes = engineFiles.map((name) => gzipSync(readFileSync(join(site, name))).length);
      expect(sizes.reduce((a, b) => a + b)).toBeLessThan(1_700_000);
    });

    test.each(sampleByEffort(scripts, 1, 4))(
      '$name has the results of PostgreSQL',
      async (script) => {
        const run = await openEngine();
        const actual = await withResults(script.text, ';', async (entry) => {
          const [text, params] = withParams(entry);
          const { results, failure } = await run({ language: 'sql', text, params });
          if (failure !== undefined)
            return resultLines({ sqlstate: failure.code, message: failure.message }, entry);
          const result = results[0]!;
          if (result.language !== 'sql') throw new TypeError('expected a result of SQL');
          const columns = result.columns?.map(({ name, oid }) => `${name} ${oid}`) ?? [];
          return resultLines({ ...result, columns }, entry);
        });
        // A browser refuses passwords.
        expect(actual).toBe(script.text.replaceAll(/(?<=PASSWORD '.*';\n--> ).*/g, 'ERROR 0A000'));
      },
    );

    test('refuses by name what needs a disk, a socket or a password, and goes on', async () => {
      const run = await openEngine();
      const failureOf = async (text: string): Promise<string | undefined> =>
        (await run({ language: 'sql', text })).failure?.message;
      expect(
        await failureOf(`CREATE TABLE t (n int); CREATE ROLE r PASSWORD 'plum-tractor'`),
      ).toMatch(/password/);
      expect(await failureOf('COPY t FROM STDIN')).toMatch(/COPY/);
      expect(await failureOf(`CREATE SUBSCRIPTION s CONNECTION 'host=a' PUBLICATION p`)).toMatch(
        /subscription/i,
      );
      const many = `INSERT INTO t SELECT generate_series(1, 30000); UPDATE t SET n = n + 1; CREATE UNIQUE INDEX ON t (n)`;
      expect(await failureOf(many)).toBeUndefined();
    });
  });

  test.each(pagesWithExamples)(
    'the examples of %s have buttons that give its results, unless they need more than the page',
    async (name) => {
      const examples = examplesOf(name);
      const html = readFileSync(join(site, `${name}.html`), 'utf8');
      const count = html.split('class="run-example"').length - 1;
      if (count < examples.length && effort === 'full') {
        const run = await openEngine();
        for (const example of examples.slice(0, count)) await run(example);
        expect(
          (await run(examples[count]!)).failure,
          'the first one without a button',
        ).toBeDefined();
      }
      if (count === 0) return;
      const page = await open(`${name}.html`);
      expect(page.workers()).toEqual([]);
      const places = page.locator('.run-example');
      for (const [i, { language, shown }] of examples.slice(0, count).entries()) {
        const place = places.nth(i);
        const tab = page
          .locator('.rp-tabs')
          .getByText(language.toUpperCase(), { exact: true })
          .first();
        // A click before the page has come to life changes no tab.
        await expect.poll(async () => (await place.isVisible()) || tab.click()).toBe(true);
        await button(place, 'Run in this page').click();
        await place.locator('output', { hasNotText: /^(Running …)?$/ }).waitFor();
        const output = await place.locator('output').textContent();
        if (shown === undefined) expect(output).not.toContain('ERROR:');
        else expect(output).toBe(shown);
        if (i === 1) await takePicture(page, name.replace('/', '-'));
      }
    },
  );

  test('the search finds a guide by its words in any order, and a wrong address leads on', async () => {
    const page = await open('install/');
    expect(new URL(page.url()).pathname).toBe('/docs/install');
    const input = page.locator('.rp-search-panel__input');
    // A key before the page has come to life opens nothing.
    await expect
      .poll(async () => (await input.isVisible()) || page.keyboard.press('Control+k'))
      .toBe(true);
    for (const [words, guide] of Object.entries({
      'restore backup': 'back-up',
      'password change': 'users',
      'hook react': 'live-queries',
    })) {
      await input.fill(words);
      await page.locator(`.rp-suggest-item a[href*="how-to/${guide}"]`).first().waitFor();
    }
    await takePicture(page, 'search');
    expect((await page.goto(`${origin}/docs/no/such/page`))!.status()).toBe(404);
    await see(page, /page not found/i);
  });

  describe('the playground', () => {
    const tasksOf = (pane: Locator): Promise<string[]> => pane.locator('li b').allTextContents();
    const cellsOf = (page: Page): Promise<string[]> => page.getByRole('gridcell').allTextContents();

    async function openPlayground(): Promise<{ page: Page; ada: Locator; bob: Locator }> {
      const page = await open('playground/');
      await page.locator('.monaco-editor').waitFor();
      const [ada, bob] = [field(page, 'What Ada sees'), field(page, 'What Bob sees')];
      // The page also shows these texts in its schema, before the engine has started.
      await ada.getByText('Check the gears').waitFor();
      await bob.getByText('Plant the beans').waitFor();
      return { page, ada, bob };
    }

    async function runText(page: Page, text: string): Promise<void> {
      await page.getByRole('textbox', { name: 'SQL or AQL' }).focus();
      await page.keyboard.press('ControlOrMeta+a');
      await page.keyboard.insertText(text);
      await page.keyboard.press('ControlOrMeta+Enter');
    }

    test('the live lists of two people follow their writes and the policy', async () => {
      const { page, ada, bob } = await openPlayground();
      await expect.poll(() => tasksOf(ada)).toEqual(['Check the gears', 'Book a room']);
      await field(ada, 'New task').fill('Oil the wheels');
      await field(ada, 'New task').press('Enter');
      await field(bob, 'Project').selectOption('Launch');
      await field(bob, 'New task').fill('Print the cards');
      await field(bob, 'New task').press('Enter');
      const shared = ['Book a room', 'Print the cards'];
      await expect
        .poll(() => tasksOf(ada))
        .toEqual(['Check the gears', 'Oil the wheels', ...shared]);
      await expect.poll(() => tasksOf(bob)).toEqual(['Plant the beans', ...shared]);

      await button(page, 'Run').click();
      await expect.poll(() => tasksOf(bob)).toContain('Oil the wheels');
      await expect.poll(() => cellsOf(page)).toContain('{Ada,Bob}');
      await inspect(page, 'playground');
      await button(bob, 'Remove “Book a room”').click();
      await expect.poll(() => tasksOf(ada)).not.toContain('Book a room');
      await button(page, 'Start over').click();
      await expect.poll(() => tasksOf(bob)).toEqual(['Plant the beans', 'Book a room']);
    });

    test('the queries of the demo run on its graph, texts and vectors', async () => {
      const { page } = await openPlayground();
      for (const [example, cell] of [
        ['Graph', /^[12]\d\d$/],
        ['Text', /\*Lake\*/],
        ['Vectors', /^queen$/],
      ] as const) {
        await button(page, example).click();
        await button(page, 'Run').click();
        await expect.poll(() => cellsOf(page)).toContainEqual(expect.stringMatching(cell));
      }
    });

    test('an endless query can be stopped, and the data remain', async () => {
      const { page } = await openPlayground();
      for (const [text, message] of [
        ['SELECT generate_series(1, 1e15::bigint);', 'canceling statement'],
        ['DO $$ BEGIN LOOP END LOOP; END $$;', 'canceling statement'],
        ['FOR i IN 1..1e15 FILTER i < 0 RETURN i', 'killed'],
      ] as const) {
        await runText(page, text);
        await button(page, 'Stop').click();
        await see(page, message);
      }
      await runText(page, 'SELECT 1; SELECT count(*) FROM task;');
      await see(page, 'relation "task" does not exist');
      await runText(page, 'SELECT count(*) FROM tasks;');
      await expect.poll(() => cellsOf(page)).toEqual(['3']);
    });

    test('the keyboard alone can leave the editor, and add a task', async () => {
      const { page, ada } = await openPlayground();
      await page.getByRole('textbox', { name: 'SQL or AQL' }).focus();
      await page.keyboard.press('Control+m');
      // Two buttons that remove tasks, and the list of projects, precede the field.
      for (let i = 0; i < 4; i++) await page.keyboard.press('Tab');
      await page.keyboard.type('Wind it up\n');
      await expect.poll(() => tasksOf(ada)).toContain('Wind it up');
    });
  });
});
