import { useSyncExternalStore } from 'react';
import { read, write } from '../lib/stored.ts';

export type Language = 'en' | 'de';

/** A text in every language. `de` must have the shape of `en`, so a missing translation is a type error. */
export interface Words<T> {
  readonly en: T;
  readonly de: T;
}

const listeners = new Set<() => void>();
let chosen = read<Language | undefined>('language', undefined);

/** Returns the current language outside of components. Components use `useWords`, which tracks changes. */
export function current(): Language {
  return chosen ?? (navigator.language.startsWith('de') ? 'de' : 'en');
}

export function setLanguage(language: Language | undefined): void {
  chosen = language;
  write('language', language);
  document.documentElement.lang = current();
  for (const listener of listeners) listener();
}

/** Returns the user's explicit choice, or undefined to follow the browser. */
export function chosenLanguage(): Language | undefined {
  return chosen;
}

document.documentElement.lang = current();

// Apply a choice made in another tab.
addEventListener('storage', () => {
  const stored = read<Language | undefined>('language', undefined);
  if (stored !== chosen) setLanguage(stored);
});

export function useLanguage(): Language {
  return useSyncExternalStore((listener) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, current);
}

export function useWords<T>(words: Words<T>): T {
  return words[useLanguage()];
}
