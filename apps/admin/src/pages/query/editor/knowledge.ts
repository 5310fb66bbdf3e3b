import type { Known } from './completion.ts';

/** The collections and attributes known to completion. The page fills them in as they load. */
export const knowledge: { current: Known } = {
  current: { collections: [], attributes: new Map(), functions: [] },
};
