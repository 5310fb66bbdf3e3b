import { followerFindings } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import type { TopologyBody } from '../../server/topology.ts';
import { findingsOf, verdictOf } from './findings.ts';

/** Five nodes of which the first `up` respond. Node 1 believes that it leads. */
function cluster(up: number): TopologyBody {
  const members = [1, 2, 3, 4, 5].map((id) => ({ id, is_voter: true }));
  const shards = [{ shard_id: 'shard-001', role: 'follower', lag_entries: 0, members }] as const;
  return {
    node: 1,
    role: 'leader',
    term: 1,
    leader: 1,
    shards: [{ shard_id: 'shard-001', leader: 1, ranges: [] }],
    nodes: members.map(({ id }) =>
      id <= up ? { id, is_reachable: true, shards } : { id, is_reachable: false },
    ),
  };
}

test.each([
  [5, 'fine'],
  [4, 'attention'],
  [3, 'attention'],
  [2, 'broken'],
  [1, 'broken'],
])('with %i of 5 nodes up, the headline is %s', (up, verdict) => {
  expect(verdictOf(true, findingsOf(cluster(up)))).toBe(verdict);
});

test('without a topology, the headline does not claim that all is well', () => {
  expect(verdictOf(false, [])).toBe('unknown');
});

test('a finding has both languages', () => {
  expect(findingsOf(cluster(4))).toMatchObject([
    { title: { en: 'Node 5 is not responding', de: 'Knoten 5 antwortet nicht' } },
  ]);
});

test('a stuck subscription needs attention, and an inactive slot does not', () => {
  expect(
    findingsOf(
      cluster(5),
      followerFindings({
        role: 'primary',
        followers: [
          { kind: 'slot', name: 'a', state: 'inactive' },
          { kind: 'subscription', name: 'b', state: 'stuck', problem: 'a column is missing' },
        ],
      }),
    ),
  ).toMatchObject([
    { title: { en: 'The subscription b is stuck' }, meaning: { en: 'a column is missing' } },
  ]);
});

test('a finding keeps the statements that mend it', () => {
  const statements = ["ALTER TABLE orders SET (shard_key = 'tenant')"];
  const finding = { check: 'OneLeaderWrites', title: 'Busy', advice: 'Add a key:', statements };
  expect(findingsOf(cluster(5), [{ ...finding, severity: 'warning' }])).toMatchObject([
    { title: { de: 'Ein Leader begrenzt das Schreiben' }, statements },
  ]);
});
