import { makePersistentStore } from '../lib/store.ts';

export const isFolded = makePersistentStore('folded', false);

/** Single-key shortcuts can be turned off (WCAG 2.1.4). */
export const hasLetterKeys = makePersistentStore('letter-keys', true);

export const builderShown = makePersistentStore('query-builder', false);
