import { mkdirSync } from 'node:fs';
import { hasCode } from '@themisdb/base';
import { readManifest, writeManifest, type BackupPart } from '../backup/manifest.ts';
import { writePart } from '../backup/write-part.ts';
import { cannotWrite } from '../output/target.ts';
import { connect, type ConnectionFlags } from '../connection.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { progressSink, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

interface BackupFlags extends ConnectionFlags {
  readonly full: boolean;
}

export const setupBackup: Setup = (command, terminal) => {
  command
    .option('-u, --url <url>', 'address of the server (or THEMIS_URL)')
    .option('--full', 'take a full backup even if an incremental one is possible', false)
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
    mkdirSync(folder, { recursive: true });
  } catch (error) {
    throw cannotWrite(folder, error as NodeJS.ErrnoException);
  }
  const manifest = readManifest(folder);
  const client = connect(flags, terminal);
  const copy = async (after: string | undefined): Promise<BackupPart> => {
    const progress = new Progress(progressSink(terminal), 'documents');
    const number = manifest.parts.length + 1;
    const part = await writePart(folder, number, client.backup({ after }), (count, expected) =>
      progress.update(count, expected === undefined ? undefined : Math.min(1, count / expected)),
    );
    progress.end();
    writeManifest(folder, { ...manifest, parts: [...manifest.parts, part] });
    return part;
  };
  try {
    const after = flags.full ? undefined : manifest.parts.at(-1)?.to;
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
