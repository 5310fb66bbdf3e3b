import { expect, test } from 'vitest';
import type { CollectionInfo } from '@themisdb/catalog';
import { Distribution, Samples } from '@themisdb/planner';
import { TestDatabase } from '../testing/test-database.ts';

test('a distribution has the shares of common values, of rare ones, and of ranges', () => {
  const sample = Array.from({ length: 1000 }, (_, n) => (n < 100 ? null : n < 600 ? 0 : n));
  const distribution = new Distribution(sample, 100_000);
  expect(distribution.equalTo(null)).toBeCloseTo(0.1);
  expect(distribution.equalTo(0)).toBeCloseTo(0.5);
  expect(100_000 * distribution.equalTo(700)).toBeCloseTo(1);
  expect(distribution.below(0, false)).toBeCloseTo(0.1);
  expect(distribution.below(0, true)).toBeCloseTo(0.6);
  expect(distribution.below(900, false)).toBeCloseTo(0.9);
});

test('a sample holds neither encrypted nor large values', () =>
  TestDatabase.with(async (database) => {
    await database.load('c', [{ n: 1, card: 'SECRET', text: 'SECRET'.repeat(1000) }]);
    const plain = database.store.catalog().find('default', 'c')!;
    const collection = {
      ...plain,
      encryption: { fields: { card: [] } },
    } as unknown as CollectionInfo;
    const { entities, omitted } = await new Samples(
      database.store.statistics,
      database.env.clock,
    ).load(collection, 'local', () => undefined);
    expect(entities).toMatchObject([{ n: 1 }]);
    expect(JSON.stringify(entities)).not.toContain('SECRET');
    expect([...omitted]).toEqual(['card', 'text']);
  }));
