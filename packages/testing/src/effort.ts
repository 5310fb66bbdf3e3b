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

/** Shifts seeds and samples. It is 0, except in `.ci/run --all`, which prints its value. */
const offset = parseOffset(process.env['TEST_OFFSET'] ?? '0');

function parseOffset(given: string): number {
  if (/^\d+$/.test(given)) return Number(given);
  throw new TypeError(`TEST_OFFSET must be a whole number, not "${given}".`);
}

/**
 * Whether seeds and samples are the usual ones. Only then may a test assert that its sample has reached something,
 * such as a conflict: another seed can miss that without any fault in the product.
 */
export const hasFixedSamples: boolean = offset === 0;

/**
 * Chooses the size of a test: its seeds, rows or crash points. `npm test` takes the first size, and `test:search`
 * the second. CI runs a file at only one size, so each size must include the cases of the one before.
 */
export function byEffort<Size>(quick: Size, standard: Size, full: Size = standard): Size {
  return { quick, standard, full }[effort];
}

/** Returns as many consecutive seeds as the current effort asks for. The fixed samples start at 1. */
export function seedsByEffort(quick: number, standard: number, full: number = standard): number[] {
  return Array.from({ length: byEffort(quick, standard, full) }, (_, n) => offset + n + 1);
}

/** Returns that many evenly spaced cases, or all at full effort. The fixed samples start with the first. */
export function sampleByEffort<Case>(
  cases: readonly Case[],
  quick: number,
  standard: number = cases.length,
): Case[] {
  const count = Math.min(cases.length, byEffort(quick, standard, cases.length));
  const first = count === cases.length ? 0 : offset;
  const indexOf = (n: number): number => first + Math.floor((n * cases.length) / count);
  return Array.from({ length: count }, (_, n) => cases[indexOf(n) % cases.length]!);
}

/** Options for a costly scenario that has no small size. `npm test` leaves it to `test:search`; `npx vitest` runs it. */
export const longTest: TestOptions = needs(
  'the time of test:search',
  effort !== 'quick' || process.env['TEST_BUILT'] !== '1',
);
