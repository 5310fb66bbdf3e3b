import { setTimeout as sleep } from 'node:timers/promises';
import { Option } from 'commander';
import {
  policyName,
  policyText,
  type PlacementRequest,
  type PlacementStatus,
} from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { regionList } from '../region-list.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags
  extends Pick<ConnectionFlags, 'url'>, Omit<PlacementRequest, 'shard_key' | 'read_replicas'> {
  readonly shardKey?: string;
  readonly readReplicas?: readonly string[];
  readonly wait: boolean;
  readonly json: boolean;
}

const path = '/api/admin/placement';
const pollMs = 500;

export const setupPlace: Setup = (command, terminal) => {
  withUrl(command)
    .option('--namespace <name>', 'place a co-located namespace')
    .option('--shard-key <value>', 'place a shard key value, in every namespace')
    .option('--default', 'place all data that has no policy of its own')
    .option('--home <region>', 'region of the leader')
    .addOption(
      new Option('--survive <domain>', 'the loss to survive (default: node)').choices([
        'node',
        'datacenter',
        'region',
      ]),
    )
    .option('--read-replicas <regions>', 'regions that get a non-voting replica', regionList)
    .option('--only <regions>', 'store no copy outside these regions', regionList)
    .option('--remove', 'remove the policy')
    .option('--wait', 'show progress until all policies are met', false)
    .option('--json', 'print the policies as JSON', false)
    .addHelpText(
      'after',
      `
Without options, the policies are listed. Data moves in the background, without downtime.

Examples:
  $ npx themisdb place --namespace acme --home eu --survive datacenter --read-replicas us
  $ npx themisdb place --shard-key 4711 --home eu --only eu --wait`,
    )
    .action(({ url, wait, json, shardKey, readReplicas, ...rest }: Flags) =>
      withClient(url === undefined ? {} : { url }, terminal, async (client) => {
        const request: PlacementRequest = {
          ...rest,
          shard_key: shardKey,
          read_replicas: readReplicas,
        };
        const list = (): Promise<PlacementStatus> => client.request('GET', path);
        const isChange = Object.values(request).some((value) => value !== undefined);
        let status = await (isChange
          ? client.request<PlacementStatus>('POST', path, { json: request })
          : list());
        for (let shown = ''; ; status = await sleep(pollMs).then(list)) {
          const unmet = status.policies.find(({ is_met }) => !is_met);
          if (!wait || unmet === undefined) break;
          const line = `${policyName(unmet)}: ${unmet.problem!}\n`;
          if (line !== shown) terminal.stderr.write((shown = line));
        }
        terminal.stdout.write(
          json ? `${JSON.stringify(status, undefined, 2)}\n` : statusText(status),
        );
      }),
    );
};

function statusText({ policies }: PlacementStatus): string {
  if (policies.length === 0) return 'There are no placement policies.\n';
  const rows = policies.map((each) => [
    policyName(each),
    policyText(each),
    each.shards.join(', '),
    each.is_met ? 'met' : `not met: ${each.problem!}`,
  ]);
  return alignColumns([['data', 'policy', 'shards', 'state'], ...rows]);
}
