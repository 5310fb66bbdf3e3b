import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { onTestFinished, vi } from 'vitest';

/** Simulated time does not wait for the thread pool. */
export function hashPasswordsAtOnce(): void {
  for (const name of ['scrypt', 'pbkdf2'] as const) {
    const spy = vi.spyOn(crypto, name).mockImplementation((...given: unknown[]) => {
      const done = given.pop() as (error: null, key: unknown) => void;
      done(null, Reflect.apply(crypto[`${name}Sync`], crypto, given));
    });
    onTestFinished(() => {
      spy.mockRestore();
      syncBuiltinESMExports();
    });
  }
  syncBuiltinESMExports();
}
