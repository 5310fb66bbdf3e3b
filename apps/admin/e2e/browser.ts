import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';

/** Prefers the headless shell, because the full browser also renders its toolbars for each page. */
const names = [
  'chromium-headless-shell',
  'chromium',
  'chromium-browser',
  'google-chrome',
  'google-chrome-stable',
];

/** Path of a Chromium: CHROMIUM, or the first on PATH; undefined when there is none. */
export function findChromium(): string | undefined {
  const { CHROMIUM: given, PATH = '' } = process.env;
  if (given !== undefined) return given;
  return PATH.split(delimiter)
    .flatMap((folder) => names.map((name) => join(folder, name)))
    .find((path) => existsSync(path));
}

/** Launches a browser that exits with this process, even if the process is killed. */
export async function launch(executablePath: string): Promise<Browser> {
  const script = join(import.meta.dirname, 'browser-server.mjs');
  const child = spawn(process.execPath, [script, executablePath], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [address] = (await once(child.stdout, 'data')) as [Buffer];
  const browser = await chromium.connect(String(address));
  browser.on('disconnected', () => child.stdin.end());
  return browser;
}
