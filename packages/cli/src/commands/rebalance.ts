import { InvalidArgumentError, Option } from 'commander';
import type { ThemisClient } from '@themisdb/client';
import { defaultNamespace } from '@themisdb/protocol';
import { balanceText, type Balance } from '../balance/balance-text.ts';
import { balancePath as path, reportBalanced, untilBalanced } from '../balance/until-balanced.ts';
import { connect } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags {
  readonly url?: string;
  readonly from?: string;
  readonly to?: string;
  readonly tokenRange?: readonly [first: string, last: string];
  readonly namespace?: string;
  readonly table?: string;
  readonly shardKey?: string;
  readonly maxTransferRate?: number;
  readonly dryRun: boolean;
  readonly wait: boolean;
}

const verbs = ['pause', 'resume', 'cancel', 'undo'];
const tableVerbs = ['divide', 'gather'];
const actions = ['start', 'split', 'merge', ...tableVerbs, 'throttle', ...verbs];

export const setupRebalance: Setup = (command, terminal) => {
  withUrl(command)
    .option('--from <shard>', 'source shard, such as shard-001')
    .option('--to <shard>', 'target shard')
    .option(
      '--token-range <first:last>',
      'move only this range of ring tokens (key hashes), such as 0x0000:0x1FFF',
      tokenRange,
    )
    .option('--shard-key <value>', 'move the rows with this shard key value to the --to shard')
    .option(
      '--namespace <name>',
      'the namespace of --table, or a co-located namespace to move to the --to shard',
    )
    .option('--table <name>', 'the table to divide or gather')
    .option('--max-transfer-rate <rate>', 'transfer rate limit (default: 100MB/s)', bytesPerSecond)
    .addOption(
      new Option(
        '--mode <mode>',
        'optional; the only mode is gradual, which moves data in small steps without downtime',
      )
        .choices(['gradual'])
        .default('gradual'),
    )
    .option('--dry-run', 'only show what would move', false)
    .option('--wait', 'show progress until the move has finished', false)
    .addHelpText(
      'after',
      `
Without an action, token ranges are moved until all shards own about the same share of the ring.

Actions:
  split          Move half of the --from shard to the --to shard. Without --to, an empty or new shard is used.
  merge          Move all of the --from shard to the --to shard.
  divide         Spread the rows of a whole --table over all shards.
  gather         Make a --table whole. Without --table, move all collections of the --namespace to one shard.
  pause, resume  Suspend or continue the running job.
  throttle       Change the rate limit of the running job to --max-transfer-rate.
  cancel         Stop the running job. Ranges that have already moved stay where they are, but a table returns.
  undo           Reverse the last job.

If you press Ctrl-C while the command is waiting, the job continues in the background.

Examples:
  $ npx themisdb rebalance --dry-run
  $ npx themisdb rebalance --max-transfer-rate=50MB/s --wait
  $ npx themisdb rebalance --from=shard-001 --to=shard-002 --token-range=0x0000:0x1FFF
  $ npx themisdb rebalance split --from=shard-001 --to=shard-003
  $ npx themisdb rebalance --namespace=acme --to=shard-002
  $ npx themisdb rebalance divide --table=events --wait`,
    )
    .action(async (action: string | undefined, flags: Flags) => {
      const verb = action ?? 'start';
      if (!actions.includes(verb))
        command.error(`error: no such action: ${verb}; allowed: ${actions.join(', ')}`);
      if (flags.dryRun && !['start', 'split', 'merge'].includes(verb))
        command.error(`error: ${verb} has no --dry-run`);
      if (['throttle', ...verbs].includes(verb) && (flags.from ?? flags.to) !== undefined)
        command.error(`error: ${verb} acts on the whole job, and takes neither --from nor --to`);
      if (verbs.includes(verb) && flags.maxTransferRate !== undefined)
        command.error(
          `error: ${verb} takes no --max-transfer-rate; use rebalance throttle to change the rate`,
        );
      if (verb === 'throttle' && flags.maxTransferRate === undefined)
        command.error('error: throttle needs --max-transfer-rate');
      if (verb !== 'start' && flags.tokenRange !== undefined)
        command.error(`error: ${verb} takes no --token-range; omit ${verb} to move this range`);
      const movesTables = tableVerbs.includes(verb);
      if (movesTables && (flags.from ?? flags.to ?? flags.shardKey) !== undefined)
        command.error(
          `error: ${verb} chooses the shards itself; name only --namespace and --table`,
        );
      if (verb === 'divide' && flags.table === undefined)
        command.error('error: divide needs --table');
      if (verb === 'gather' && (flags.table ?? flags.namespace) === undefined)
        command.error('error: gather needs --table or --namespace');
      if (!movesTables && flags.table !== undefined)
        command.error('error: only divide and gather take --table');
      if (!movesTables && verb !== 'start' && (flags.namespace ?? flags.shardKey) !== undefined)
        command.error(
          `error: ${verb} takes neither --namespace nor --shard-key; omit ${verb} to move a tenant`,
        );
      const client = connect(flags.url === undefined ? {} : { url: flags.url }, terminal);
      try {
        const balance = await act(client, verb, flags);
        if (flags.wait && !flags.dryRun && verb !== 'pause')
          await reportBalanced(client, terminal, balance);
        else terminal.stdout.write(balanceText(balance, flags));
      } finally {
        await client.close();
      }
    });
};

export const setupRebalanceStatus: Setup = (command, terminal) => {
  withUrl(command)
    .option('--wait', 'show progress until all moves have finished', false)
    .action(async (flags: Pick<Flags, 'url' | 'wait'>) => {
      const client = connect(flags.url === undefined ? {} : { url: flags.url }, terminal);
      try {
        const balance = await (flags.wait
          ? untilBalanced(client, terminal)
          : client.request<Balance>('GET', path));
        const shards = await client.request<{ shard_id: string; ranges: unknown[] }[]>(
          'GET',
          '/api/admin/topology',
        );
        const emptyShards = shards.flatMap(({ shard_id, ranges }) =>
          ranges.length === 0 ? [shard_id] : [],
        );
        terminal.stdout.write(balanceText(balance, { emptyShards }));
      } finally {
        await client.close();
      }
    });
};

function act(client: ThemisClient, verb: string, flags: Flags): Promise<Balance> {
  if (verbs.includes(verb)) return client.request('POST', `${path}/${verb}`);
  const { from, to, tokenRange: range, maxTransferRate, dryRun } = flags;
  if (verb === 'throttle')
    return client.request('POST', `${path}/throttle`, {
      json: { bytes_per_second: maxTransferRate },
    });
  const { namespace, table, shardKey } = flags;
  if (tableVerbs.includes(verb))
    return client.request('POST', `/api/v1/reshard/${verb}`, {
      json: { namespace: namespace ?? defaultNamespace, table, bytes_per_second: maxTransferRate },
    });
  const shared = { from, to, bytes_per_second: maxTransferRate, dry_run: dryRun };
  if (verb !== 'start') return client.request('POST', `/api/v1/reshard/${verb}`, { json: shared });
  return client.request('POST', path, {
    json: { ...shared, first: range?.[0], last: range?.[1], namespace, shard_key: shardKey },
  });
}

function tokenRange(text: string): readonly [string, string] {
  const [, first, last] = /^((?:0x)?[0-9a-f]{1,16}):((?:0x)?[0-9a-f]{1,16})$/i.exec(text) ?? [];
  if (first !== undefined && last !== undefined) return [first, last];
  throw new InvalidArgumentError('Give two tokens in hexadecimal digits, such as 0x0000:0x1FFF.');
}

const units: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9 };

function bytesPerSecond(text: string): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?)\s*([kmg]?)b?(?:\/s)?$/i.exec(text) ?? [];
  const rate = Math.floor(Number(number) * (units[unit?.toLowerCase() ?? ''] ?? NaN));
  if (rate >= 1) return rate;
  throw new InvalidArgumentError('Give bytes per second, such as 100MB/s.');
}
