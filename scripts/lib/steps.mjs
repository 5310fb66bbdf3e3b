// An interrupted installation or build can leave output that looks complete, so a marker file exists while it runs.
// @ts-check
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** @param {string} marker */
export const isUnfinished = (marker) => existsSync(marker);

/**
 * @param {string} marker
 * @param {() => void} step
 */
export function runStep(marker, step) {
  mkdirSync(dirname(marker), { recursive: true });
  writeFileSync(marker, '');
  step();
  rmSync(marker, { force: true });
}
