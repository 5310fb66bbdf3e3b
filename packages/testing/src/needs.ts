import type { TestOptions } from 'vitest';

/**
 * Returns options that skip a test or a suite unless the machine has what it needs. The summary of the run gives the reason.
 *
 * @example
 * describe('a root key in an HSM', needs('SoftHSM', hasHsm), () => { … });
 */
export function needs(requirement: string, isMet: boolean): TestOptions {
  return isMet ? {} : { skip: true, meta: { requirement } };
}

export const needsLinux: TestOptions = needs('Linux', process.platform === 'linux');

declare module 'vitest' {
  interface TaskMeta {
    /** What a skipped test needs. */
    requirement?: string;
  }
}
