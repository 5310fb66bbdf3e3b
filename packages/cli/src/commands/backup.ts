import { suggest } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import type { BackupJob, BackupStatus } from '@themisdb/protocol';
import type { ChainSummary } from '@themisdb/server/backups';
import { chainsText, jobsText, resultText, statusText } from '../backup/backup-text.ts';
import { downloadBackup } from '../backup/download.ts';
import { backupsPath, runJob } from '../backup/jobs.ts';
import { refuseFlags, repositoryAt, withTarget, type TargetFlags } from '../backup/target-flags.ts';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { parseDuration } from '../duration.ts';
import { byteSize, plural } from '../render/words.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface BackupFlags extends ConnectionFlags, TargetFlags {
  readonly full: boolean;
  readonly latest: boolean;
  readonly source?: string;
  readonly every?: number;
  readonly fullEvery?: number;
  readonly keep?: number;
  readonly off: boolean;
}

interface Context {
  readonly client: ThemisClient;
  readonly terminal: Terminal;
  readonly flags: BackupFlags;
}

interface Action {
  readonly flags: readonly (keyof BackupFlags)[];
  /** Each returns the output. `onCluster` receives the argument if the action takes no target. */
  onCluster(context: Context, argument: string | undefined): Promise<string>;
  onTarget?(context: Context, target: string): Promise<string>;
}

const actions: Readonly<Record<string, Action>> = {
  run: {
    flags: ['full'],
    onCluster: async (context) =>
      resultText((await runJob(context, '', { full: context.flags.full })).result!),
    async onTarget({ client, terminal, flags }, target) {
      const repository = await repositoryAt(target, flags, terminal);
      const { number, count, files, timeMs } = await downloadBackup(
        { client, repository, terminal },
        flags.full,
      );
      const kind = number === 1 ? 'full' : 'incremental';
      return resultText({ kind, count, bytes: files[0]!.bytes, time_ms: timeMs });
    },
  },
  schedule: {
    flags: ['every', 'fullEvery', 'keep', 'off'],
    async onCluster({ client, flags: { every, fullEvery, keep, off } }) {
      const path = `${backupsPath}/schedule`;
      if (off) return statusText(await client.request<BackupStatus>('DELETE', path));
      // A flag that is left out keeps its value, so that changing an interval cannot shorten the retention.
      const { schedule } = await client.request<BackupStatus>('GET', `${backupsPath}/status`);
      const json = {
        every_ms: every ?? schedule?.every_ms,
        full_every_ms: fullEvery ?? schedule?.full_every_ms,
        keep_ms: keep ?? schedule?.keep_ms,
      };
      return statusText(await client.request<BackupStatus>('PUT', path, { json }));
    },
  },
  status: {
    flags: [],
    async onCluster({ client }) {
      const { jobs } = await client.request<{ jobs: BackupJob[] }>('GET', `${backupsPath}/jobs`);
      return (
        statusText(await client.request<BackupStatus>('GET', `${backupsPath}/status`)) +
        jobsText(jobs)
      );
    },
  },
  list: {
    flags: [],
    async onCluster({ client }) {
      const { target, source, chains } = await client.request<{
        target: string;
        source: string;
        chains: ChainSummary[];
      }>('GET', backupsPath);
      return chainsText(target, chains, source);
    },
    async onTarget({ flags, terminal }, target) {
      const repository = await repositoryAt(target, flags, terminal);
      return chainsText(repository.target.description, await repository.list());
    },
  },
  verify: {
    flags: ['latest', 'source'],
    async onCluster(context) {
      const { latest, source } = context.flags;
      const { result } = await runJob(context, '/verify', { latest, source });
      return verifiedText(result!.count, result!.bytes!);
    },
    async onTarget({ flags, terminal }, target) {
      const repository = await repositoryAt(target, flags, terminal);
      let bytes = 0;
      const count = await repository.verify({
        isLatestOnly: flags.latest,
        named: flags.source,
        onBytes: (more) => (bytes += more),
      });
      return verifiedText(count, bytes);
    },
  },
  cancel: {
    flags: [],
    async onCluster({ client }, id) {
      const job = await client.request<BackupJob>(
        'DELETE',
        `${backupsPath}/jobs/${encodeURIComponent(id!)}`,
      );
      return `Job ${job.id}: ${job.state}.\n`;
    },
  },
};

export const setupBackup: Setup = (command, terminal) => {
  withTarget(withUrl(command))
    .option('--full', 'with run: take a full backup even if an incremental one is possible', false)
    .option(
      '--every <duration>',
      'with schedule: interval between incremental backups (30s for a new schedule)',
      parseDuration,
    )
    .option(
      '--full-every <duration>',
      'with schedule: interval between full backups (1d for a new schedule)',
      parseDuration,
    )
    .option(
      '--keep <duration>',
      'with schedule: how far back in time you can restore (7d for a new schedule)',
      parseDuration,
    )
    .option('--off', 'with schedule: remove the schedule, but keep the existing backups', false)
    .option(
      '--latest',
      'with verify: check only the newest full backup and its incremental backups',
      false,
    )
    .option('--source <id>', 'with verify: the cluster whose backups to check, as list shows it')
    .addHelpText(
      'after',
      `
The actions are run, schedule, status, list, verify and cancel <job>. They use the target in the server's setting
backup.target. With run, list and verify, you can instead name a folder or s3://bucket/prefix, which this command
then accesses. "backup <target>" is short for "backup run <target>".

Examples:
  $ npx themisdb backup schedule --every 30s --full-every 1d --keep 7d
  $ npx themisdb backup list
  $ npx themisdb backup /backups/shop`,
    )
    .action(async (first: string, second: string | undefined, flags: BackupFlags) => {
      const names = Object.keys(actions);
      const isAction = names.includes(first);
      if (
        !isAction &&
        (second !== undefined || (/^\w+$/.test(first) && suggest(first, names) !== undefined))
      )
        command.error(
          `error: no such action: ${first}; allowed: ${names.join(', ')}. For a folder, write ./${first}`,
        );
      const [name, argument] = isAction ? [first, second] : ['run', first];
      const action = actions[name]!;
      const others = Object.values(actions).flatMap((each) => (each === action ? [] : each.flags));
      refuseFlags(command, others, `does not apply to ${name}`);
      if (name === 'cancel' && argument === undefined) command.error('error: which job?');
      if (name !== 'cancel' && action.onTarget === undefined && argument !== undefined)
        command.error(
          `error: ${name} uses the server's setting backup.target, and takes no target`,
        );
      const isDirect = argument !== undefined && action.onTarget !== undefined;
      if (!isDirect)
        refuseFlags(
          command,
          ['passphraseFile'],
          'needs a target; the server uses its setting backup.passphraseFile',
        );
      await withClient(flags, terminal, async (client) => {
        const context = { client, terminal, flags };
        terminal.stdout.write(
          await (isDirect
            ? action.onTarget!(context, argument)
            : action.onCluster(context, argument)),
        );
      });
    });
};

function verifiedText(count: number, bytes: number): string {
  return `Verified ${plural(count, 'backup')} with ${byteSize(bytes)}. All files are present and intact.\n`;
}
