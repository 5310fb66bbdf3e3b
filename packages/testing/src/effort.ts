import type { TestOptions } from 'vitest';
import { needs } from './needs.ts';

const efforts = ['quick', 'standard', 'full'] as const;

/** How much work tests do: `quick` in `npm test`, `standard` in the other tiers of CI, `full` in `test:full`. */
export type Effort = (typeof efforts)[number];

export const effort: Effort = parseEffort(process.env['TEST_EFFORT'] ?? 'quick');

function parseEffort(given: string): Effort {
  const found = efforts.find((name) => name === given);
  if (found !== undefined) return found;
  throw new TypeError(`Unknown effort "${given}". The efforts are: ${efforts.join(', ')}.`);
}

/**
 * Chooses the size of a test: its seeds, rows or crash points. A test file that imports this module runs in
 * `npm test` at the first size, and again in `test:search` at the second.
 */
export function byEffort<Size>(quick: Size, standard: Size, full: Size = standard): Size {
  return { quick, standard, full }[effort];
}

/** Returns the seeds from 1 to the count for the current effort. */
export function seedsByEffort(quick: number, standard: number, full: number = standard): number[] {
  return Array.from({ length: byEffort(quick, standard, full) }, (_, n) => n + 1);
}

/** Returns that many evenly spaced cases, starting with the first. At full effort, it returns all. */
export function sampleByEffort<Case>(
  cases: readonly Case[],
  quick: number,
  standard: number = cases.length,
): Case[] {
  const count = Math.min(cases.length, byEffort(quick, standard, cases.length));
  return Array.from({ length: count }, (_, n) => cases[Math.floor((n * cases.length) / count)]!);
}

/** Options for a costly scenario that has no small size. `npm test` leaves it to `test:search`; `npx vitest` runs it. */
export const longTest: TestOptions = needs(
  'the time of test:search',
  effort !== 'quick' || process.env['TEST_BUILT'] !== '1',
);
