// The findings of `themisdb doctor` and of the console's overview. `checkHealth` has those that the topology alone shows.

import { hasCode, isThemisError } from '@themisdb/base';
import type { ReplicationBody } from '../api/replication.ts';
import type { BackupStatus } from '../backups.ts';
import { durationText } from '../duration.ts';
import { checkHealth, type CheckedTopology, type IncidentsBody } from '../health.ts';
import { followerFindings, incidentFindings, type Finding } from './incident-findings.ts';
import { policyName, type PlacementStatus } from '../placement.ts';
import type { ShardKeysBody } from '../statements.ts';
import { writeFindings, type BusyLeader } from './write-findings.ts';

export interface ExaminedTopology extends CheckedTopology {
  /** The node that has responded. */
  readonly node?: number;
  readonly nodes: readonly (CheckedTopology['nodes'][number] & { readonly region?: string })[];
  readonly shards: readonly (CheckedTopology['shards'][number] & {
    readonly ranges: readonly unknown[];
  })[];
}

/** The fields of GET /api/admin/rebalance that the checks read. */
export interface ExaminedBalance {
  readonly state: 'balanced' | 'moving' | 'paused' | 'stuck';
  readonly problem?: string;
  readonly warning?: string;
  readonly busy_leader?: BusyLeader;
  readonly suggestions: readonly {
    readonly type: string;
    readonly from: string;
    readonly reason: string;
  }[];
}

/** Sends a GET request. */
export type ReadReport = <Body>(path: string, timeoutMs: number) => Promise<Body>;

/** A node waits ten seconds for the incidents of another. */
const timeoutsMs: Readonly<Record<string, number>> = {
  incidents: 30_000,
  'backups/status': 30_000,
  'shard-keys': 30_000,
};
const managerTimeoutMs = 10_000;

/** Runs the checks that need further requests. One that fails becomes a finding, unless the caller may not run it. */
export async function examineReports(
  topology: ExaminedTopology,
  read: ReadReport,
): Promise<Finding[]> {
  const { nodes, shards } = topology;
  // Any further request could wait for the disk.
  if (nodes.some(({ id, readiness }) => id === topology.node && readiness === 'stalled')) return [];
  async function examine<Body>(
    report: string,
    check: string,
    findingsOf: (body: Body) => Finding[] | Promise<Finding[]>,
  ): Promise<Finding[]> {
    try {
      return await findingsOf(
        await read<Body>(`/api/admin/${report}`, timeoutsMs[report] ?? managerTimeoutMs),
      );
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const title = `There is no report on ${report.split('/')[0]!}`;
      const finding = { check, severity: 'warning', title, advice: error.message } as const;
      return hasCode(error, 'PERMISSION_DENIED') ? [] : [finding];
    }
  }
  async function examineBalance(balance: ExaminedBalance): Promise<Finding[]> {
    const { busy_leader: busy } = balance;
    if (busy === undefined) return balanceFindings(topology, balance);
    const ofWrites = await examine<ShardKeysBody>('shard-keys', 'OneLeaderWrites', (body) =>
      writeFindings(busy, body),
    );
    // No split divides a whole table.
    const suggestions = balance.suggestions.filter(
      ({ from }) => ofWrites.length === 0 || from !== busy.shard_id,
    );
    return [...balanceFindings(topology, { ...balance, suggestions }), ...ofWrites];
  }
  // The manager is the leader of the first shard, and the positions of followers can be on any shard.
  const hasManager = shards[0]!.leader !== null;
  const found = await Promise.all([
    examine<IncidentsBody>('incidents', 'ServerErrors', (body) => incidentFindings(body.nodes)),
    examine('backups/status', 'BackupFailing', backupFindings),
    hasManager ? examine('rebalance', 'MoveStuck', examineBalance) : [],
    hasManager && nodes.some(({ region }) => region !== undefined)
      ? examine('placement', 'PlacementUnmet', placementFindings)
      : [],
    shards.every(({ leader }) => leader !== null)
      ? examine<ReplicationBody>('replication', 'FollowerBroken', followerFindings)
      : [],
  ]);
  return found.flat();
}

/** Returns the findings of the topology that the reports do not give in more detail. */
export function topologyFindings(
  topology: CheckedTopology,
  ofReports: readonly Finding[],
): ReturnType<typeof checkHealth> {
  const hasDetails = ofReports.some(({ check }) => check === 'DataDamaged');
  return checkHealth(topology).filter(({ check }) => check !== 'DataDamaged' || !hasDetails);
}

function placementFindings({ policies }: PlacementStatus): Finding[] {
  return policies
    .filter(({ is_met }) => !is_met)
    .map((policy) => ({
      check: 'PlacementUnmet',
      severity: 'warning',
      title: `The placement policy for ${policyName(policy)} is not met`,
      advice: policy.problem!,
    }));
}

function backupFindings({ last_ms, due_ms = Infinity, now_ms, failure }: BackupStatus): Finding[] {
  const advice = failure?.message ?? 'Run "themisdb backup status" to see the jobs.';
  if (now_ms > due_ms) {
    const title =
      last_ms === undefined
        ? 'No scheduled backup has finished yet'
        : last_ms > now_ms
          ? 'The next backup is overdue'
          : `The newest backup is ${durationText(now_ms - last_ms)} old`;
    return [{ check: 'BackupTooOld', severity: 'warning', title, advice }];
  }
  const title =
    failure?.code === 'BACKUP_NOT_FOUND'
      ? 'The newest backup is from the future'
      : 'The latest backup failed';
  return failure === undefined
    ? []
    : [{ check: 'BackupFailing', severity: 'warning', title, advice }];
}

function balanceFindings(
  { shards }: ExaminedTopology,
  { state, problem, warning, suggestions }: ExaminedBalance,
): Finding[] {
  const found: Finding[] = [];
  const add = (check: Finding['check'], title: string, advice: string): void => {
    found.push({ check, severity: 'warning', title, advice });
  };
  if (problem !== undefined) add('MoveStuck', 'Data cannot be moved', problem);
  if (warning !== undefined)
    add('MoveStuck', 'The manager cannot place the data as intended', warning);
  if (state === 'paused')
    add('MoveStuck', 'Moves are paused', 'To continue, run "themisdb rebalance resume".');
  for (const { from, reason } of suggestions.filter(({ type }) => type === 'split'))
    add('HotShard', reason, `To spread the load, run "themisdb rebalance split --from ${from}".`);
  const empty = shards.filter(({ ranges }) => ranges.length === 0);
  if (state === 'balanced' && empty.length > 0) {
    const names = empty.map(({ shard_id }) => shard_id).join(', ');
    add(
      'EmptyShard',
      `No data is placed on ${names}`,
      'To give every shard its share, run "themisdb rebalance".',
    );
  }
  return found;
}
