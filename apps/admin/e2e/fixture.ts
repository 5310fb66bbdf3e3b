import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, vi } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { findChromium, launch } from './browser.ts';
import { takePicture } from './inspect.ts';
import { oneNode, timeoutMs, type Servers } from './servers.ts';

/** The path of Chromium, or undefined if it is not installed, in which case the tests are skipped. */
const chromium: string | undefined = findChromium();
export const needsChromium = needs('Chromium, on PATH or in CHROMIUM', chromium !== undefined);

export interface Console extends Servers {
  readonly folder: string;
  /** Starts any stopped nodes and waits until they serve data. */
  start(): Promise<void>;
  /** Opens a page without cookies or settings. It is closed after the test. */
  open(path: string, options?: BrowserContextOptions): Promise<Page>;
  /** Opens another tab, which shares the login and the storage of a page. */
  openBeside(page: Page, path: string): Promise<Page>;
}

/**
 * Provides servers and a browser for a suite. A test fails if a page logs an error or contacts another
 * host.
 */
export function useConsole(makeServers = oneNode): Console {
  let browser: Browser;
  const faults: string[] = [];
  const it = {
    async start() {
      for (const node of it.nodes) if (!node.isRunning) node.start();
      const waitOptions = { timeout: timeoutMs, interval: 250 };
      for (const node of it.nodes)
        await vi.waitFor(() => expect(node.log).toContain('Stop with Ctrl-C'), waitOptions);
      await vi.waitFor(() => it.client.collections(), waitOptions);
    },
    async open(path, options) {
      const context = await browser.newContext({
        viewport: { width: 1280, height: 800 },
        locale: 'en-GB',
        reducedMotion: 'reduce',
        ignoreHTTPSErrors: true,
        ...options,
      });
      return await openIn(context, path);
    },
    openBeside: (page, path) => openIn(page.context(), path),
  } as Console;
  async function openIn(context: BrowserContext, path: string): Promise<Page> {
    const page = await context.newPage();
    page.setDefaultTimeout(timeoutMs);
    watch(page, it.url, faults);
    await page.goto(`${it.url}/ui${path}`);
    return page;
  }
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-e2e-'));
    browser = await launch(chromium!);
    Object.assign(it, { folder }, await makeServers(folder));
    await it.start();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      for (const page of browser.contexts().flatMap((context) => context.pages()))
        await takePicture(page, `failed-${task.name.replaceAll(/\W+/g, '-').slice(0, 30)}`);
    for (const context of browser.contexts()) await context.close();
    expect(faults.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await Promise.all([browser.close(), it.client.close(), ...it.nodes.map((node) => node.kill())]);
    rmSync(it.folder, { recursive: true, force: true });
  });
  return it;
}

function watch(page: Page, origin: string, faults: string[]): void {
  const note = (text: string): void => void faults.push(`${new URL(page.url()).pathname}: ${text}`);
  page.on('pageerror', (error) => note(String(error)));
  page.on('console', (message) => {
    // Ignore error responses, which the page reports itself, and the GL driver's performance warnings.
    const isExpected = /^Failed to load resource|GL Driver Message/.test(message.text());
    if (['error', 'warning'].includes(message.type()) && !isExpected) note(message.text());
  });
  page.on('request', (request) => {
    const url = request.url();
    if (!url.startsWith(origin) && !/^(data|blob):/.test(url)) note(`asked ${url}`);
  });
  // A page without its styles still works, so other checks would fail without naming the cause.
  page.on('requestfailed', (request) => {
    const cause = request.failure()?.errorText;
    if (request.resourceType() === 'stylesheet' && cause !== 'net::ERR_ABORTED')
      note(`could not load ${request.url()}: ${cause}`);
  });
}
