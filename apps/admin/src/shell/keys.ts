import { useEffect, useRef } from 'react';
import type { PageEntry } from '../routing/page-entry.ts';
import { makeStore } from '../lib/store.ts';
import { go, pathTo } from '../routing/address.ts';
import { hasLetterKeys, isFolded } from './preferences.ts';

/** Which of the shell's dialogs is open. */
export const openDialog = makeStore<'palette' | 'keys' | undefined>(undefined);

const isMac: boolean = /mac|iphone|ipad/i.test(navigator.userAgent);

/** Maps keys to handlers: `j`, `Enter`, `Ctrl+s` (⌘ on a Mac). */
export type Keys = Readonly<Record<string, () => void>>;

const layers: Keys[] = [];

/** Registers shortcuts while the component is mounted. The innermost component takes precedence. */
export function useKeys(keys: Keys): void {
  const latest = useRef(keys);
  latest.current = keys;
  useEffect(() => {
    const layer = new Proxy<Record<string, () => void>>(
      {},
      {
        get: (_, name) => latest.current[name as string],
      },
    );
    layers.push(layer);
    return () => void layers.splice(layers.indexOf(layer), 1);
  }, []);
}

/** Makes J and K select the next and previous row. The selection is stored in the URL. */
export function useRowKeys<Row>(
  rows: readonly Row[],
  chosen: Row | undefined,
  placeOf: (row: Row) => string,
): void {
  const step = (by: number): void => {
    const next = rows[chosen === undefined ? 0 : rows.indexOf(chosen) + by];
    if (next !== undefined) go(placeOf(next), { replace: true });
  };
  useKeys({ j: () => step(1), k: () => step(-1) });
}

const inputs = 'input, textarea, select, [contenteditable="true"], .monaco-editor';
/** Elements that handle Enter, Space and the arrow keys themselves. */
const operable = 'a, button, [role="tab"], [role="menuitem"], [role="option"]';

let isAfterG = false;

/**
 * Installs the global key handlers. Shortcuts with Ctrl are handled in the capture phase, before the editor
 * can see them. All other keys are handled only if the focused element has not handled them.
 */
export function listenForKeys(pages: readonly PageEntry[]): () => void {
  const first = (event: KeyboardEvent): void => onKey(event, true, pages);
  const last = (event: KeyboardEvent): void => onKey(event, false, pages);
  document.addEventListener('keydown', first, { capture: true });
  document.addEventListener('keydown', last);
  return () => {
    document.removeEventListener('keydown', first, { capture: true });
    document.removeEventListener('keydown', last);
  };
}

function onKey(event: KeyboardEvent, isFirst: boolean, pages: readonly PageEntry[]): void {
  if (event.defaultPrevented || event.isComposing) return;
  if (isFirst !== nameOf(event).startsWith('Ctrl+')) return;
  const act = actionOf(event, pages);
  if (act === undefined) return;
  event.preventDefault();
  if (isFirst) event.stopPropagation();
  act();
}

function actionOf(event: KeyboardEvent, pages: readonly PageEntry[]): (() => void) | undefined {
  const target = event.target as Element;
  const name = nameOf(event);
  if (name === 'Ctrl+k') return () => openDialog.set('palette');
  if (openDialog.get() !== undefined || target.closest('[role="dialog"], [role="menu"]')) return;
  if (name.startsWith('Ctrl+')) return inLayers(name);
  if (target.closest(inputs) !== null) return;
  if (name === 'Enter' || name === ' ') {
    return target.closest(operable) === null ? inLayers(name) : undefined;
  }
  if (name.length > 1) return inLayers(name);
  return hasLetterKeys.get() ? letterAction(name, pages) : undefined;
}

function letterAction(letter: string, pages: readonly PageEntry[]): (() => void) | undefined {
  if (isAfterG) {
    isAfterG = false;
    const page = pages.find(({ key }) => key === letter);
    return page && (() => go(pathTo(page.path === '' ? [] : [page.path])));
  }
  if (letter === 'g') return () => void (isAfterG = true);
  if (letter === '?') return () => openDialog.set('keys');
  if (letter === '[') return () => isFolded.set((before) => !before);
  return inLayers(letter);
}

function inLayers(name: string): (() => void) | undefined {
  for (let i = layers.length - 1; i >= 0; i--) {
    const found = layers[i]![name];
    if (found !== undefined) return found;
  }
  return undefined;
}

function nameOf(event: KeyboardEvent): string {
  const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
  const isCommand = isMac ? event.metaKey : event.ctrlKey;
  if (event.altKey && !isCommand) return '';
  if (!isCommand) return event.ctrlKey || event.metaKey ? '' : key;
  return `Ctrl+${event.altKey ? 'Alt+' : ''}${event.shiftKey ? 'Shift+' : ''}${key}`;
}

/** Formats a shortcut such as `Ctrl ⏎` for this platform's keyboard. */
export function keyLabel(text: string): string {
  return isMac
    ? text.replaceAll('Ctrl ', '⌘').replaceAll('Shift ', '⇧').replaceAll('Alt ', '⌥')
    : text;
}
