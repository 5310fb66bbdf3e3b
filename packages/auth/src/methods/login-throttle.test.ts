import { expect, test } from 'vitest';
import { LoginThrottle } from './login-throttle.ts';
import { verifyPassword } from './password-hash.ts';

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

test.each([
  { addresses: 75, failedBefore: true, loggedInBefore: false },
  { addresses: 250, failedBefore: true, loggedInBefore: false },
  { addresses: 250, failedBefore: false, loggedInBefore: true },
])(
  'an honest login ranks before a flood, and is admitted to a full queue: %o',
  async ({ addresses, failedBefore, loggedInBefore }) => {
    const guard = new LoginThrottle({ monotonicMs: () => 0 });
    const ranks = new Map<string, number>();
    const attempt = (address: string): Promise<unknown> =>
      guard.attempt({ address, user: 'anna' }, async (rank) => {
        ranks.set(address, rank);
        await verifyPassword('guess', undefined, 4, rank);
        return address === 'home' || undefined;
      });
    const thieves = Array.from({ length: addresses }, (_, i) => `10.0.0.${i}`);
    if (failedBefore) for (const thief of thieves) await attempt(thief);
    if (loggedInBefore) await attempt('home');
    const flood = Promise.allSettled(thieves.map(attempt));
    expect(await attempt('home')).toBe(true);
    await flood;
    for (const thief of thieves) expect(ranks.get(thief)).toBeGreaterThan(ranks.get('home')!);
  },
);
