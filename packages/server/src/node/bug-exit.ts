import { failShared } from '@themisdb/base/shared-state';

/** The exit code after a broken invariant (EX_SOFTWARE in sysexits.h). */
export const bugExitCode = 70;

/**
 * Ends the process at once, without flushing anything. Acknowledged writes are in the log, and anything
 * else that a process in an inconsistent state would write cannot be trusted.
 */
export function exitForBug(): never {
  process.exit(bugExitCode);
}

/** Under the test runner, also a bug that the server survives must not pass unnoticed. */
export function exitIfTesting(error: unknown): void {
  if (process.env['TEST_EXIT_ON_BUG'] === '1') setImmediate(failShared, error);
}
