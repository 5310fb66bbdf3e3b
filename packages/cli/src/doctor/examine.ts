import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import {
  examineReports,
  topologyFindings,
  type ExaminedTopology,
  type Finding,
} from '@themisdb/protocol';
import type { Balance } from '../balance/balance-text.ts';
import { plural } from '../render/words.ts';

export interface Examination {
  readonly topology: ExaminedTopology;
  /** Undefined if the manager did not respond. */
  readonly balance: Balance | undefined;
  readonly findings: readonly Finding[];
}

const attemptsMax = 3;
const retryMs = 300;

/** Runs all health checks. Rejects only if the node itself does not report the topology. */
export async function examine(client: ThemisClient): Promise<Examination> {
  const topology = await topologyOf(client);
  let balance: Balance | undefined;
  const ofReports = await examineReports(
    topology,
    async <Body>(path: string, timeoutMs: number) => {
      const body = await client.request<Body>('GET', path, { timeoutMs });
      if (path.endsWith('/rebalance')) balance = body as Balance;
      return body;
    },
  );
  return { topology, balance, findings: [...topologyFindings(topology, ofReports), ...ofReports] };
}

/** A busy node can miss the short deadline of one survey, so a node counts as down only after several. */
async function topologyOf(client: ThemisClient): Promise<ExaminedTopology> {
  for (let attempt = 1; ; attempt++) {
    const topology = await client.request<ExaminedTopology>('GET', '/api/admin/cluster');
    if (attempt === attemptsMax || topology.nodes.every((node) => node.is_reachable))
      return topology;
    await sleep(retryMs);
  }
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

export function findingText({ severity, check, title, advice, statements = [] }: Finding): string {
  const lines = statements.map((each) => `    ${each};\n`).join('');
  return `\n${severity}: ${title} (${check})\n  ${advice}\n${lines}`;
}
