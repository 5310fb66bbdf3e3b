import { setTimeout as sleep } from 'node:timers/promises';
import { isThemisError, hasCode } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import {
  checkHealth,
  policyName,
  type PlacementStatus,
  type BackupStatus,
  type CheckedTopology,
  type IncidentsBody,
  type ReplicationBody,
} from '@themisdb/protocol';
import type { Balance } from '../balance/balance-text.ts';
import { durationText } from '../duration.ts';
import { plural } from '../render/words.ts';
import { findingText, followerFindings, incidentFindings, type Finding } from './incidents.ts';

export interface Topology extends CheckedTopology {
  /** The node that has responded. */
  readonly node?: number;
  readonly nodes: readonly (CheckedTopology['nodes'][number] & { readonly region?: string })[];
  readonly shards: readonly (CheckedTopology['shards'][number] & {
    readonly ranges: readonly unknown[];
  })[];
}

export interface Examination {
  readonly topology: Topology;
  /** Undefined if the manager did not respond. */
  readonly balance: Balance | undefined;
  readonly findings: readonly Finding[];
}

const attemptsMax = 3;
const retryMs = 300;
const managerTimeoutMs = 10_000;

/** Runs all health checks. Rejects only if the node itself does not report the topology. */
export async function examine(client: ThemisClient): Promise<Examination> {
  const topology = await topologyOf(client);
  // Any further request could wait for the disk.
  if (topology.nodes.some(({ id, readiness }) => id === topology.node && readiness === 'stalled'))
    return { topology, balance: undefined, findings: checkHealth(topology) };
  const findings = await nodeFindings(client, topology);
  findings.push(
    ...backupFindings(await client.request<BackupStatus>('GET', '/api/admin/backups/status')),
  );
  let balance: Balance | undefined;
  // The manager is the leader of the first shard.
  if (topology.shards[0]!.leader !== null) {
    try {
      balance = await client.request<Balance>('GET', '/api/admin/rebalance', {
        timeoutMs: managerTimeoutMs,
      });
      findings.push(...balanceFindings(topology, balance));
      if (topology.nodes.some(({ region }) => region !== undefined))
        findings.push(...(await placementFindings(client)));
      // The positions of followers can be on any shard.
      if (topology.shards.every(({ leader }) => leader !== null))
        findings.push(
          ...followerFindings(
            await client.request<ReplicationBody>('GET', '/api/admin/replication', {
              timeoutMs: managerTimeoutMs,
            }),
          ),
        );
    } catch (error) {
      if (!isThemisError(error)) throw error;
      findings.push({
        check: 'MoveStuck',
        severity: 'warning',
        title: 'The manager did not report on moves',
        advice: error.message,
      });
    }
  }
  return { topology, balance, findings };
}

/** The incidents name the damaged tables, and so need a role in all namespaces. */
async function nodeFindings(client: ThemisClient, topology: Topology): Promise<Finding[]> {
  const general = checkHealth(topology);
  try {
    const { nodes } = await client.request<IncidentsBody>('GET', '/api/admin/incidents');
    const reported = nodes.map(({ id }) => String(id));
    return [
      ...general.filter(
        ({ check, subject }) => check !== 'DataDamaged' || !reported.includes(subject),
      ),
      ...incidentFindings(nodes),
    ];
  } catch (error) {
    if (hasCode(error, 'PERMISSION_DENIED')) return general;
    throw error;
  }
}

/** A busy node can miss the short deadline of one survey, so a node counts as down only after several. */
async function topologyOf(client: ThemisClient): Promise<Topology> {
  for (let attempt = 1; ; attempt++) {
    const topology = await client.request<Topology>('GET', '/api/admin/cluster');
    if (attempt === attemptsMax || topology.nodes.every((node) => node.is_reachable))
      return topology;
    await sleep(retryMs);
  }
}

async function placementFindings(client: ThemisClient): Promise<Finding[]> {
  const { policies } = await client.request<PlacementStatus>('GET', '/api/admin/placement', {
    timeoutMs: managerTimeoutMs,
  });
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
  { shards }: Topology,
  { state, problem, warning, suggestions }: Balance,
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

export function examinationText({ topology: { nodes, shards }, findings }: Examination): string {
  const up = nodes.filter((node) => node.is_reachable).length;
  const led = shards.filter(({ leader }) => leader !== null).length;
  const { processes } = nodes[0]!;
  const note = processes ? ` with ${processes.up} of ${processes.wanted} session processes` : '';
  const head = `${up} of ${plural(nodes.length, 'node')} up${note}, ${led} of ${plural(shards.length, 'shard')} with a leader.\n`;
  if (findings.length === 0) return `${head}No problems found.\n`;
  const blocks = findings.map(findingText);
  return `${head}${blocks.join('')}\nEach name in parentheses has a runbook in docs/how-to/troubleshoot.md.\n`;
}
