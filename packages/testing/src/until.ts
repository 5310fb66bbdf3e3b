import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { byEffort } from './effort.ts';

export interface UntilOptions {
  /** The pause between two readings. Default: 10 ms. */
  readonly pauseMs?: number;
  /** Default: half the timeout of a test, which is far above what a busy machine needs. */
  readonly timeoutMs?: number;
}

/**
 * Waits in real time until `read` gives a value for which `holds` is true, and returns that value. Let `read` return
 * what it saw instead of a boolean, so that a failure shows it.
 *
 * @throws An error with the last value after the timeout, or at once whatever `read` or `holds` throws.
 * @example
 * await until(() => node.send('GET', '/readyz'), ({ status }) => status === 200);
 */
export async function until<Seen>(
  read: () => Seen | Promise<Seen>,
  holds: (seen: Seen) => boolean = Boolean,
  { pauseMs = 10, timeoutMs = byEffort(300_000, 300_000, 3_600_000) }: UntilOptions = {},
): Promise<Seen> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const seen = await read();
    if (holds(seen)) return seen;
    if (performance.now() >= endMs) {
      const last = inspect(seen, { depth: 4, maxStringLength: 2000 });
      throw new Error(`The condition did not hold within ${timeoutMs} ms. Last seen: ${last}`);
    }
    await sleep(pauseMs);
  }
}

/**
 * Repeats `attempt` until it does not throw, and returns its result.
 *
 * @throws An error with the last failure after the timeout.
 */
export async function untilSuccess<Result>(
  attempt: () => Result | Promise<Result>,
  options?: UntilOptions,
): Promise<Result> {
  let result: Result;
  const failure = async (): Promise<{ error: unknown } | undefined> => {
    try {
      result = await attempt();
      return undefined;
    } catch (error) {
      return { error };
    }
  };
  await until(failure, (seen) => seen === undefined, options);
  return result!;
}
