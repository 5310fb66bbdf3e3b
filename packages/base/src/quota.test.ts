import { expect, test } from 'vitest';
import { Quota, type Holder, type Lease } from './quota.ts';

function takeAll(quota: Quota, holder?: Holder): Lease[] {
  const leases: Lease[] = [];
  for (let next = quota.lease(holder); next.tryCharge(1); next = quota.lease(holder))
    leases.push(next);
  return leases;
}

test('a credential gets half, its user three quarters, and others the rest', () => {
  const quota = new Quota(1000);
  const first = takeAll(quota, { user: 'anna', credential: 'key' });
  expect(first).toHaveLength(500);
  for (let i = 0; i < 2000; i++) takeAll(quota, { user: 'anna', credential: `login ${i}` });
  expect(quota.used).toBe(750);
  expect(takeAll(quota, { user: 'bob', credential: 'bob' })).toHaveLength(125);
  for (const lease of [...first, ...first]) lease.close();
  expect(quota.used).toBe(375);
});

test('without holders every slot can be taken, but no lease takes everything', () => {
  expect(takeAll(new Quota(7))).toHaveLength(7);
  const memory = new Quota(1000, 0.75);
  const large = memory.lease();
  expect([large.tryCharge(751), large.tryCharge(750), memory.leaseMax]).toEqual([false, true, 750]);
  expect(memory.lease().tryCharge(100)).toBe(true);
  expect(large.isOverdrawn).toBe(true);
});
