import { equalArcs } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { suggestionForWholeTables } from './whole-tables.ts';

test.each([
  ['other', { type: 'gather', table: undefined }],
  ['acme', { type: 'divide', table: 'orders' }],
])('a namespace does not move into the range of a tenant with a policy: %s', (name, wanted) => {
  const excess = { bytes: 9, namespace: 'acme', table: 'orders', movesWhole: true };
  const policy = { subject: { type: 'shard_key', name }, rule: undefined } as const;
  expect(
    suggestionForWholeTables(equalArcs(3), new Map([[1, { bytes: 9, excess }]]), true, [policy]),
  ).toMatchObject(wanted);
});
