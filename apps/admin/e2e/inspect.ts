import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { effort } from '@themisdb/testing/effort';

const axeSource = readFileSync(
  createRequire(import.meta.url).resolve('axe-core/axe.min.js'),
  'utf8',
);

interface Violation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary: string }[];
}

const sizes = { phone: { width: 390, height: 844 }, wide: { width: 1280, height: 800 } };
/**
 * The axe rules that depend on colour. Both themes have the same elements, so only these rules need to
 * run for each theme.
 */
const colorRules = ['color-contrast', 'link-in-text-block'];

/**
 * Checks the page's accessibility and layout in each language, theme and window width. Afterwards, restores
 * English, the light theme and the wide window.
 */
export async function inspect(page: Page, name: string): Promise<void> {
  const faults: string[] = [];
  for (const [size, viewport] of Object.entries(sizes)) {
    await page.setViewportSize(viewport);
    // German has the longer words, so it matters most on the phone.
    const languages = effort === 'full' ? ['de', 'en'] : [size === 'phone' ? 'de' : 'en'];
    for (const language of languages) {
      await setLanguage(page, language);
      // The narrow layout has the same colours as the wide one, so one theme per language is enough.
      const themes =
        size === 'wide'
          ? (['dark', 'light'] as const)
          : ([language === 'de' ? 'light' : 'dark'] as const);
      for (const [nth, colorScheme] of themes.entries()) {
        await page.emulateMedia({ colorScheme });
        await page.locator(`html[data-theme="${colorScheme}"]`).waitFor({ state: 'attached' });
        const found =
          nth === 0
            ? [...(await violations(page)), ...(await clipped(page))]
            : await violations(page, colorRules);
        const view = `${name}-${size}-${language}-${colorScheme}`;
        faults.push(...found.map((fault) => `${view}: ${fault}`));
        await takePicture(page, view);
      }
    }
  }
  expect.soft(faults).toEqual([]);
}

/** Saves a screenshot if the environment variable PICTURES names a folder. */
export async function takePicture(page: Page, name: string): Promise<void> {
  const folder = process.env['PICTURES'];
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}

/**
 * Changes the language and waits for the layout to settle. The change is made as if from another browser tab,
 * so that open dialogs stay open.
 */
function setLanguage(page: Page, language: string): Promise<void> {
  return page.evaluate(async (chosen) => {
    localStorage.setItem('themis-console.language', JSON.stringify(chosen));
    dispatchEvent(new StorageEvent('storage'));
    for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  }, language);
}

/** Returns axe's accessibility violations, one line per rule. */
export async function violations(page: Page, runOnly?: readonly string[]): Promise<string[]> {
  // Evaluate axe as an expression, because the page's Content Security Policy forbids injected script tags.
  if (await page.evaluate(`typeof axe === 'undefined'`))
    await page.evaluate(`(() => { ${axeSource} })()`);
  const options = JSON.stringify({ runOnly, resultTypes: ['violations'], preload: false });
  const found = await page.evaluate<readonly Violation[]>(
    `axe.run({ exclude: [['.monaco-editor']] }, ${options}).then(({ violations }) => violations)`,
  );
  return found.map(({ id, nodes }) => {
    const [first] = nodes;
    return `${id} (${nodes.length}): ${first!.html.slice(0, 160)} ${first!.failureSummary.split('\n')[1]}`;
  });
}

/** Finds text that is clipped without an ellipsis, and pages that overflow the window. */
export function clipped(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const name = (element: Element): string =>
      `${element.tagName.toLowerCase()}.${element.className} "${element.textContent.slice(0, 40)}"`;
    const isCut = (element: Element): boolean => {
      const { overflowX, textOverflow } = getComputedStyle(element);
      const mayScroll =
        overflowX === 'auto' || overflowX === 'scroll' || textOverflow === 'ellipsis';
      return !mayScroll && element.clientWidth > 0 && element.scrollWidth > element.clientWidth + 1;
    };
    const own =
      'button:not(.vgrid *, .monaco-editor *), a.btn, h1, h2, .num, .tag, .top, .main, .pane, .ask';
    const out = [...document.querySelectorAll(own)]
      .filter(isCut)
      .map((cut) => `cut off: ${name(cut)}`);
    const { scrollWidth, clientWidth } = document.documentElement;
    if (scrollWidth > clientWidth) out.push(`the page is ${scrollWidth} px wide`);
    const main = document.querySelector('.main') ?? document.body;
    if (main.scrollWidth > main.clientWidth + 1)
      out.push(`the content is ${main.scrollWidth} px wide`);
    return out;
  });
}
