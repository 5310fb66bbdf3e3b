import { expect } from 'vitest';

/** Recognizes equal byte arrays at once. Vitest takes a second for 300 KB, and is left to explain the unequal ones. */
function areEqualBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined;
  return a.constructor === b.constructor && Buffer.compare(a, b) === 0 ? true : undefined;
}

expect.addEqualityTesters([areEqualBytes]);
