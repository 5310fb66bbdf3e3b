import type { Prng } from '@themisdb/base';
import { loadPrecompiledParser } from '@themisdb/server/node';
import { loadTokenHash } from '@themisdb/sharding';
import type { SimEvent, SimScheduler } from '@themisdb/testing';

/** The wall clock time at which a simulation starts. */
export const epochMs: number = Date.UTC(2026, 0, 1);

/**
 * Runs `task` with the platform's timers, monotonic clock and random numbers replaced by simulated ones.
 * The SDK has no `Env`, because it also runs in browsers, and uses these globals instead.
 */
export async function withVirtualGlobals<Result>(
  scheduler: SimScheduler,
  prng: Prng,
  task: () => Promise<Result>,
): Promise<Result> {
  // Compiling WebAssembly takes real time, which would make the order of events vary.
  await Promise.all([loadTokenHash(), loadPrecompiledParser()]);
  const events = new WeakSet<SimEvent>();
  const clearRealTimeout = clearTimeout;
  const after = (run: () => void, delayMs = 0): SimEvent => {
    const event = Object.assign(scheduler.at(delayMs, run), { unref: () => event });
    events.add(event);
    return event;
  };
  const hex = (digits: number): string =>
    Array.from({ length: digits }, () => prng.between(0, 15).toString(16)).join('');
  const restore = [
    replace(globalThis, 'setTimeout', after),
    replace(globalThis, 'setImmediate', after),
    replace(globalThis, 'clearTimeout', (timer: SimEvent & NodeJS.Timeout) =>
      events.has(timer) ? timer.cancel() : clearRealTimeout(timer),
    ),
    replace(performance, 'now', () => scheduler.nowMs),
    replace(Date, 'now', () => Math.floor(epochMs + scheduler.nowMs)),
    replace(Math, 'random', () => prng.float()),
    replace(crypto, 'randomUUID', () => `${hex(8)}-${hex(4)}-4${hex(3)}-8${hex(3)}-${hex(12)}`),
  ];
  try {
    return await task();
  } finally {
    for (const undo of restore) undo();
  }
}

/** Replaces a property, and returns a function that restores it. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () =>
    void (before === undefined
      ? Reflect.deleteProperty(owner, name)
      : Object.defineProperty(owner, name, before));
}
