import { createRequire } from 'node:module';
import type * as S2js from 's2js';

let library: typeof S2js | undefined;

/** S2 cells, points and regions. The library is large, so it is loaded on first use. */
export function s2(): typeof S2js.s2 {
  return (library ??= createRequire(import.meta.url)('s2js') as typeof S2js).s2;
}
