import { createReadStream, statSync } from 'node:fs';
import { hasCode } from '@themisdb/base';
import { themisError, type RestoreRequest } from '@themisdb/protocol';
import { runJob } from '../backup/jobs.ts';
import {
  refuseFlags,
  repositoryAt,
  timeText,
  withTarget,
  type TargetFlags,
} from '../backup/target-flags.ts';
import { withClient } from '../connection.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { progressSink, type Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import { parseTime } from '../time.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface RestoreFlags extends TargetFlags {
  readonly url?: string;
  readonly to?: number;
  readonly source?: string;
  readonly collection?: string;
  readonly namespace?: string;
  readonly as?: string;
  readonly replace?: boolean;
  readonly all: boolean;
  readonly partial?: boolean;
  readonly data: string;
  readonly shards?: number;
}

export const setupRestore: Setup = (command, terminal) => {
  withTarget(withUrl(command))
    .option('--to <time>', 'point in time to recover to, such as 2026-12-17T18:00:00Z', parseTime)
    .option(
      '--source <id>',
      'the cluster whose backups to restore, as "themisdb backup list" shows it',
    )
    .option('-c, --collection <name>', 'restore one collection into the running cluster')
    .option(
      '-n, --namespace <name>',
      'namespace to restore; with --collection, the namespace that contains the collection',
    )
    .option('--as <name>', 'new name of the restored collection or namespace')
    .option(
      '--replace',
      'with --namespace: drop what the namespace has now, as the restored state appears',
    )
    .option('--all', 'restore all namespaces and users into the running, empty cluster', false)
    .option('--partial', 'accept a backup that lacks the rows of unavailable shards')
    .option(
      '-d, --data <folder>',
      'when restoring from [target]: new or empty folder to restore into',
      './data',
    )
    .option(
      '--shards <count>',
      'when restoring from [target]: number of shards in the restored database, which may differ from the original (default: 1)',
      whole(1, 1024),
    )
    .addHelpText(
      'after',
      `
Without a target, the running cluster restores from its setting backup.target, and overwrites nothing without --replace.
With a folder or s3://bucket/prefix as the target, this command writes a new data folder for a server. The target
can also be a file downloaded from the web console. Except for such a file, all checksums are verified.

Examples:
  $ npx themisdb restore --collection orders --to 2026-12-17T18:00:00Z
  $ npx themisdb restore --namespace shop --as shop_yesterday --to 2026-12-16T18:00:00Z
  $ npx themisdb restore /backups/shop --data ./restored`,
    )
    .action(async (target: string | undefined, flags: RestoreFlags) => {
      if (target !== undefined) {
        const reason = 'applies only to a restore into the running cluster; leave out the target';
        refuseFlags(command, ['collection', 'namespace', 'as', 'replace', 'all', 'url'], reason);
        return restoreIntoFolder(target, flags, terminal);
      }
      refuseFlags(command, ['data', 'shards', 'passphraseFile'], 'needs a target to restore from');
      if (flags.replace === true)
        refuseFlags(command, ['collection', 'as', 'all'], 'cannot be combined with --replace');
      if (flags.all)
        refuseFlags(command, ['collection', 'namespace', 'as'], 'cannot be combined with --all');
      else if ((flags.collection ?? flags.namespace) === undefined)
        command.error('error: give --collection, --namespace or --all, or a target with --data');
      return restoreIntoCluster(flags, terminal);
    });
};

function restoreIntoCluster(flags: RestoreFlags, terminal: Terminal): Promise<void> {
  const { collection, as, replace, to: to_ms, all, partial, source } = flags;
  const namespace = all ? undefined : (flags.namespace ?? 'default');
  const request: RestoreRequest = { namespace, collection, as, replace, to_ms, partial, source };
  return withClient({ ...flags, namespace: 'default' }, terminal, async (client) => {
    let isSubmitted = false;
    try {
      const { result } = await runJob(
        { client, terminal },
        '/restore',
        request,
        () => (isSubmitted = true),
      );
      const name = as ?? collection ?? namespace ?? 'all namespaces';
      report(terminal, { name, count: result!.count, timeMs: result!.time_ms });
    } catch (error) {
      // Restoring the users is the last step, and ends anonymous access.
      if (!all || !isSubmitted || !hasCode(error, 'UNAUTHENTICATED')) throw error;
      terminal.stdout.write(
        'The data and the users were restored. Log in, and run "themisdb backup status" for details.\n',
      );
    }
  });
}

async function restoreIntoFolder(
  target: string,
  flags: RestoreFlags,
  terminal: Terminal,
): Promise<void> {
  const isFile = statSync(target, { throwIfNoEntry: false })?.isFile() === true;
  const plan = isFile
    ? undefined
    : await (
        await repositoryAt(target, flags, terminal)
      ).plan({ toMs: flags.to, nowMs: Date.now(), named: flags.source });
  const { restoreInto } = await import('@themisdb/server');
  const progress = new Progress(progressSink(terminal), 'documents');
  const note = (text: string): void => void terminal.stderr.write(`${text}\n`);
  const { count, warnings } = await restoreInto(
    flags.data,
    plan?.parts ?? [readDownload(target, flags)],
    {
      upTo: plan?.upTo,
      erasures: plan?.erasures,
      predecessor: plan?.source,
      shards: flags.shards,
      partial: flags.partial,
      onProgress: (done) => progress.update(done, plan && Math.min(1, done / (plan.count || 1))),
      onIndex: (name) => note(`building index ${name}`),
    },
  );
  progress.end();
  for (const warning of warnings) note(`warning: ${warning}`);
  report(terminal, { name: flags.data, count, timeMs: plan?.timeMs });
}

interface Outcome {
  readonly name: string;
  readonly count: number;
  /** The time that was reached, if it is known. */
  readonly timeMs: number | undefined;
}

function report({ stdout }: Terminal, { name, count, timeMs }: Outcome): void {
  stdout.write(
    `${name}: ${plural(count, 'record')}${timeMs === undefined ? '' : `, as of ${timeText(timeMs)}`}\n`,
  );
}

/** Reads a full backup in the server's stream format, as downloaded from the web console. */
function readDownload(path: string, { to, source }: RestoreFlags): () => AsyncIterable<Uint8Array> {
  if ((to ?? source) === undefined && path.endsWith('.jsonl')) return () => createReadStream(path);
  throw themisError('INVALID_FIELD', {
    message: `${path} is a file: give the folder that themisdb backup wrote, or the .jsonl file of the web console without --to and --source`,
  });
}
