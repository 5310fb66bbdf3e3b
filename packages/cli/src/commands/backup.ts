import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { passphraseOption, protectionOf, readPassphrase } from '../backup/encryption.ts';
import {
  partsUpTo,
  readManifest,
  writeManifest,
  type BackupPart,
  type Manifest,
} from '../backup/manifest.ts';
import { readPart } from '../backup/read-part.ts';
import { writePart } from '../backup/write-part.ts';
import { cannotWrite } from '../output/target.ts';
import { connect, type ConnectionFlags } from '../connection.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { progressSink, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

interface BackupFlags extends ConnectionFlags {
  readonly full: boolean;
  readonly passphraseFile?: string;
}

export const setupBackup: Setup = (command, terminal) => {
  command
    .option('-u, --url <url>', 'address of the server (or THEMIS_URL)')
    .option('--full', 'take a full backup even if an incremental one is possible', false)
    .option(passphraseOption, 'encrypt the backup with the passphrase in this file')
    .addHelpText(
      'after',
      `
The first backup in a folder is a full backup; later ones are incremental. Reads and writes continue meanwhile.

Examples:
  $ npx themisdb backup /backups/shop
  $ npx themisdb restore /backups/shop --data ./restored`,
    )
    .action(async (folder: string, flags: BackupFlags) => {
      const part = await backUpInto(folder, flags, terminal);
      const what = part.kind === 'full' ? 'document' : 'change';
      terminal.stdout.write(
        `${folder}/${part.file}: ${plural(part.count, what)}, as of ${part.time}\n`,
      );
    });
};

async function backUpInto(
  folder: string,
  flags: BackupFlags,
  terminal: Terminal,
): Promise<BackupPart> {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw cannotWrite(folder, error as NodeJS.ErrnoException);
  }
  const manifest = readManifest(folder);
  const passphrase = readPassphrase(flags.passphraseFile);
  const after = flags.full ? undefined : await incrementalBackupStart(folder, manifest, passphrase);
  const client = connect(flags, terminal);
  const copy = async (after: string | undefined): Promise<BackupPart> => {
    const progress = new Progress(progressSink(terminal), 'documents');
    const number = manifest.parts.length + 1;
    const target = { folder, number, protection: protectionOf(passphrase) };
    const part = await writePart(target, client.backup({ after }), (count, expected) =>
      progress.update(count, expected === undefined ? undefined : Math.min(1, count / expected)),
    );
    progress.end();
    writeManifest(folder, { ...manifest, parts: [...manifest.parts, part] });
    return part;
  };
  try {
    try {
      return await copy(after);
    } catch (error) {
      if (after === undefined || !hasCode(error, 'CHANGES_TRIMMED', 'INVALID_FIELD')) throw error;
      terminal.stderr.write(
        'The changes since the last backup are no longer retained; taking a full backup.\n',
      );
      return await copy(undefined);
    }
  } finally {
    await client.close();
  }
}

/**
 * Returns the resume token from which an incremental backup continues. It first checks that the backup
 * could be restored: the earlier files must be present and use the same passphrase.
 */
async function incrementalBackupStart(
  folder: string,
  { parts }: Manifest,
  passphrase: string | undefined,
): Promise<string | undefined> {
  const last = parts.at(-1);
  if (last === undefined) return undefined;
  for (const { file, bytes } of partsUpTo(folder, undefined)) {
    if (statSync(join(folder, file), { throwIfNoEntry: false })?.size === bytes) continue;
    throw themisError('BACKUP_CORRUPT', {
      message: `${join(folder, file)} is missing or truncated: take a new full backup with --full`,
    });
  }
  if (passphrase !== undefined || last.salt !== undefined) await readPart(folder, last, passphrase);
  return last.to;
}
