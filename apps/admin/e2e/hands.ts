import type { Locator } from 'playwright-core';
import { effort } from '@themisdb/testing/effort';

/** An input method. Each task is written once and run with both the mouse and the keyboard. */
export interface Hand {
  readonly name: 'mouse' | 'keyboard';
  press(control: Locator): Promise<void>;
  /** Replaces the text of an input. */
  fill(input: Locator, text: string): Promise<void>;
  choose(select: Locator, label: string): Promise<void>;
}

export const mouse: Hand = {
  name: 'mouse',
  press: (control) => control.click(),
  async fill(input, text) {
    await input.click();
    await overwrite(input, text);
  },
  choose: async (select, label) => void (await select.selectOption({ label })),
};

/** Navigates only with Tab and the arrow keys, and never sets the focus from a script. */
const keyboard: Hand = {
  name: 'keyboard',
  async press(control) {
    await reach(control);
    const isCheckbox = (await control.getAttribute('type')) === 'checkbox';
    await control.page().keyboard.press(isCheckbox ? 'Space' : 'Enter');
  },
  async fill(input, text) {
    await reach(input);
    await overwrite(input, text);
  },
  async choose(select, label) {
    await select.locator('option').getByText(label, { exact: true }).waitFor({ state: 'attached' });
    await reach(select);
    const chosen = select.locator('option:checked');
    await select.page().keyboard.press('End');
    for (let left = stepsMax; (await chosen.textContent()) !== label; left--) {
      if (left === 0) throw new Error(`the arrow keys do not lead to ${label}`);
      await select.page().keyboard.press('ArrowUp');
    }
  },
};

/** The tests of the pages use the mouse, so the tasks are done by keyboard, and at full effort by both. */
export const hands: readonly Hand[] = effort === 'full' ? [mouse, keyboard] : [keyboard];

const stepsMax = 100;

async function overwrite(input: Locator, text: string): Promise<void> {
  await input.page().keyboard.press('Control+A');
  await input.page().keyboard.insertText(text);
}

async function reach(control: Locator): Promise<void> {
  const page = control.page();
  await control.and(page.locator(':not(:disabled)')).waitFor();
  const target = (await control.elementHandle())!;
  for (let step = 0; step < stepsMax; step++) {
    const keys = await target.evaluate(keysTowards);
    if (keys.length === 0) return;
    for (const key of keys) await page.keyboard.press(key);
  }
  throw new Error(`the keyboard does not reach ${control}`);
}

/** Returns the keys that move the focus closer to the target. This function runs inside the page. */
function keysTowards(target: Element): string[] {
  const active = document.activeElement!;
  if (target.contains(active)) return [];
  if (target.role === 'menuitem') return ['ArrowDown'];
  const isBehind = active.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_PRECEDING;
  const tab = isBehind ? 'Shift+Tab' : 'Tab';
  const { dataset } = document.body;
  if (active.closest('.monaco-editor') === null || 'tabLeaves' in dataset) return [tab];
  // Ctrl+M toggles Tab handling for the whole page, so press it only once.
  dataset['tabLeaves'] = '';
  return ['Control+m', tab];
}
