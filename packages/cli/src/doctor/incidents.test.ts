import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { damageFindings, followerFindings, incidentFindings } from '@themisdb/protocol';

/** `checkHealth` and `examine` have tests of their own. They report the last three as NodeDown, DiskFilling and CertificateExpiringSoon. */
const others =
  'NodeDown ShardWithoutLeader ReplicationLag DiskStalled DiskSlow DiskFilling ClockOffset MoveStuck PlacementUnmet BackupTooOld BackupFailing CertificateExpiringSoon ShardUnderReplicated DiskAlmostFull CertificateAboutToExpire';

test('doctor has a finding for every alert', () => {
  const rules = ['alerts', 'security-alerts']
    .map((name) =>
      readFileSync(new URL(`../../../../deploy/prometheus/${name}.yaml`, import.meta.url), 'utf8'),
    )
    .join();
  const healthy = {
    id: 1,
    damage: [],
    repairs: 1,
    is_scrubbing: false,
    restarts: 2,
    server_error_share: 0,
    events: { LOGIN_FAILED: 3 },
    audit_unsent: 5,
  };
  expect(incidentFindings([healthy])).toEqual([]);
  const events = Object.fromEntries(rules.match(/[A-Z]+_[A-Z_]+/g)!.map((event) => [event, 100]));
  const damage = [{ data: 'table "t"', file: '1.run', is_lost: true }];
  const findings = [
    ...incidentFindings([
      { ...healthy, damage, events, restarts: 3, server_error_share: 0.1, audit_unsent: 101 },
    ]),
    ...followerFindings({
      role: 'primary',
      followers: [
        { kind: 'slot', name: 'a', state: 'lost' },
        { kind: 'slot', name: 'b', state: 'inactive', lag_ms: 61_000 },
      ],
    }),
  ];
  expect([...findings.map(({ check }) => check), ...others.split(' ')].sort()).toEqual(
    rules.match(/(?<=alert: )\w+/g)!.sort(),
  );
});

test.each([
  ['table "t"', /Drop it.*cannot catch up/],
  ['the history of table "t"', /deleted when it expires/],
  ['the change log', /deleted when it expires/],
])('the advice for the loss of %s', (data, advice) => {
  const damage = [
    { data, namespace: 'default', shard_id: 'shard-001', file: '1.run', is_lost: true },
  ];
  expect(damageFindings({ id: 1, damage })[0]!.advice).toMatch(advice);
});
