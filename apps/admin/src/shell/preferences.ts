import { makeStoredStore } from '../lib/store.ts';

export const isFolded = makeStoredStore('folded', false);

/** Single-key shortcuts can be turned off (WCAG 2.1.4). */
export const hasLetterKeys = makeStoredStore('letter-keys', true);

export const builderShown = makeStoredStore('query-builder', false);
