import { clearTimeout, setImmediate, setTimeout } from 'node:timers';

/**
 * Settles like `work`, or resolves to `late` after `timeoutMs`. It keeps the process alive meanwhile. Input that has arrived
 * while this process was blocked still counts as in time.
 */
export function within<Result>(timeoutMs: number, work: Promise<Result>): Promise<Result | 'late'> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => setImmediate(resolve, 'late'), timeoutMs);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
