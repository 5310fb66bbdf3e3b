import { createReadStream, statSync } from 'node:fs';

import { themisError } from '@themisdb/protocol';
import { InvalidArgumentError } from 'commander';
import { passphraseOption, readPassphrase } from '../backup/encryption.ts';
import { partsUpTo } from '../backup/manifest.ts';
import { readPart } from '../backup/read-part.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { progressSink } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';

interface RestoreFlags {
  readonly data: string;
  readonly to?: Date;
  readonly shards?: number;
  readonly passphraseFile?: string;
}

export const setupRestore: Setup = (command, terminal) => {
  command
    .option('-d, --data <folder>', 'empty or new folder for the database', './data')
    .option('--to <time>', 'point in time to recover to, such as 2026-12-17T18:00:00Z', parseTime)
    .option(
      '--shards <count>',
      'number of shards of the restored database, independent of the original (default: 1)',
      whole(1, 1024),
    )
    .option(passphraseOption, 'file with the passphrase of an encrypted backup')
    .addHelpText(
      'after',
      `
Every file is verified before anything is written. Afterwards, start a server on the data folder.
Instead of a backup folder, you can pass a file downloaded from the web console; such a file has no checksum.

Example:
  $ npx themisdb restore /backups/shop --data ./restored --to 2026-12-17T18:00:00Z`,
    )
    .action(async (folder: string, flags: RestoreFlags) => {
      const isFile = statSync(folder, { throwIfNoEntry: false })?.isFile() === true;
      const { streams, expected, time } = isFile
        ? fromFile(folder, flags.to)
        : await fromFolder(folder, flags);
      // Imported lazily, because other commands do not need the server.
      const { restoreInto, timestampOfMs, formatTimestamp } = await import('@themisdb/server');
      const progress = new Progress(progressSink(terminal), 'documents');
      const upTo =
        flags.to === undefined
          ? undefined
          : formatTimestamp(timestampOfMs(flags.to.getTime() + 1) - 1n);
      const count = await restoreInto(flags.data, streams, {
        upTo,
        shards: flags.shards,
        onProgress: (done) => progress.update(done, expected && Math.min(1, done / expected)),
        onExpired: (name, points) =>
          terminal.stderr.write(`${name}: left out ${plural(points, 'expired point')}\n`),
        onIndex: (name) => terminal.stderr.write(`building index ${name}\n`),
      });
      progress.end();
      const wanted = flags.to?.toISOString() ?? time;
      if (wanted !== time)
        terminal.stderr.write(`the backup does not have the changes from ${time} to ${wanted}\n`);
      const when = time === undefined ? '' : `, as of ${time}`;
      terminal.stdout.write(`${flags.data}: ${plural(count, 'record')}${when}\n`);
    });
};

interface Source {
  readonly streams: readonly AsyncIterable<Uint8Array>[];
  /** The number of records and the backup's time, if a manifest provides them. */
  readonly expected?: number;
  readonly time?: string;
}

async function fromFolder(folder: string, { to, passphraseFile }: RestoreFlags): Promise<Source> {
  const parts = partsUpTo(folder, to);
  const passphrase = readPassphrase(passphraseFile);
  const streams = [];
  for (const part of parts) streams.push(await readPart(folder, part, passphrase));
  const reached = parts.at(-1)!.time;
  return {
    streams,
    expected: parts.reduce((sum, { count }) => sum + count, 0),
    time: to !== undefined && to < new Date(reached) ? to.toISOString() : reached,
  };
}

/** Reads a full backup in the server's stream format, as downloaded from the web console. */
function fromFile(path: string, to: Date | undefined): Source {
  if (to === undefined && path.endsWith('.jsonl')) return { streams: [createReadStream(path)] };
  throw themisError('INVALID_FIELD', {
    message: `${path} is a file: give the folder that themisdb backup wrote, or the .jsonl file of the web console without --to`,
  });
}

function parseTime(text: string): Date {
  const time = new Date(text);
  if (!Number.isNaN(time.getTime())) return time;
  throw new InvalidArgumentError('Give a date and time, for example 2026-12-17T18:00:00Z.');
}
