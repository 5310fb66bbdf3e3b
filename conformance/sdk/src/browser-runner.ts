import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { rolldown } from 'rolldown';
import { parseJson, stringifyJson } from '@themisdb/protocol';

// Runs the cases with the TypeScript client in Chromium. The page is loaded from the server under
// test, because cross-origin requests are blocked.

const { CHROMIUM: given, PATH = '' } = process.env;
const executablePath =
  given ??
  PATH.split(delimiter)
    .map((folder) => join(folder, 'chromium'))
    .find((path) => existsSync(path))!;

async function bundle(): Promise<string> {
  const input = fileURLToPath(new URL('browser-page.js', import.meta.url));
  const build = await rolldown({ input, platform: 'browser', logLevel: 'warn' });
  const { output } = await build.generate({ format: 'iife', codeSplitting: false });
  return output[0].code;
}

interface BrowserCase {
  readonly endpoints: readonly string[];
}

const cases = parseJson(readFileSync(process.argv[2]!, 'utf8')) as unknown as BrowserCase[];
const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
try {
  const context = await browser.newContext({ bypassCSP: true });
  const page = await context.newPage();
  await page.goto(`${cases[0]!.endpoints[0]!}/livez`);
  await page.addScriptTag({ content: await bundle() });
  for (const each of cases) {
    // The bundle defines `runCase` in the page.
    const call = `runCase(${JSON.stringify(stringifyJson(each))})`;
    process.stdout.write(`${await page.evaluate<string>(call)}\n`);
  }
} finally {
  await browser.close();
}
