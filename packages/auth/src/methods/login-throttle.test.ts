import { expect, test } from 'vitest';
import { LoginThrottle } from './login-throttle.ts';

test('only twelve of a thousand guesses in 100 s are checked, and the user can still log in elsewhere', async () => {
  let nowMs = 0;
  let checked = 0;
  const guard = new LoginThrottle({ monotonicMs: () => nowMs });
  for (; nowMs < 100_000; nowMs += 100) {
    await guard
      .attempt({ address: 'thief', user: 'anna' }, () => Promise.resolve(void checked++))
      .catch((error: unknown) => expect(error).toMatchObject({ code: 'TOO_MANY_REQUESTS' }));
  }
  expect(checked).toBe(12);
  expect(await guard.attempt({ address: 'home', user: 'anna' }, () => Promise.resolve(1))).toBe(1);
});

test('parallel guesses from one IPv6 network are checked one at a time, and only fifty of them', async () => {
  const guard = new LoginThrottle({ monotonicMs: () => 0 });
  const checked: string[] = [];
  const attempt = (address: string, user: string): Promise<unknown> =>
    guard.attempt({ address, user }, () => Promise.resolve(void checked.push(user)));
  const guesses = Array.from({ length: 150 }, (_, i) => attempt(`2001:db8::${i}`, `user${i}`));
  await Promise.allSettled([...guesses, attempt('2001:db8:0:1::1', 'anna')]);
  expect(checked).toHaveLength(51);
  expect(checked.indexOf('anna')).toBe(1);
});
