import { expect, test } from 'vitest';
import { LoginGuard } from './login-guard.ts';

test('of a thousand guesses in 100 s twelve are looked at, and the user still gets in from elsewhere', async () => {
  let nowMs = 0;
  let checked = 0;
  const guard = new LoginGuard({ monotonicMs: () => nowMs });
  for (; nowMs < 100_000; nowMs += 100) {
    await guard
      .attempt({ address: 'thief', user: 'anna' }, () => Promise.resolve(void checked++))
      .catch((error: unknown) => expect(error).toMatchObject({ code: 'TOO_MANY_REQUESTS' }));
  }
  expect(checked).toBe(12);
  expect(await guard.attempt({ address: 'home', user: 'anna' }, () => Promise.resolve(1))).toBe(1);
});
