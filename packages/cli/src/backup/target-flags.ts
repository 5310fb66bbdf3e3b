import type { BackupRepository } from '@themisdb/server/backups';
import type { Command } from 'commander';
import type { Terminal } from '../terminal.ts';

export interface TargetFlags {
  readonly passphraseFile?: string;
}

/** Adds the flags of a command that accesses a backup target directly. */
export function withTarget(command: Command): Command {
  return command.option(
    '--passphrase-file <file>',
    'private file that contains the backup passphrase; only with a [target] argument',
  );
}

/** Opens a target from this process. S3 credentials come from the environment. */
export async function repositoryAt(
  target: string,
  { passphraseFile }: TargetFlags,
  { variables }: Terminal,
): Promise<BackupRepository> {
  // Imported lazily, because jobs of the cluster do not need it.
  const { openRepository } = await import('@themisdb/server/backups');
  return openRepository({ target, passphraseFile }, { variables });
}

/** Rejects the flags in `names` that were given, because they would be ignored. */
export function refuseFlags(command: Command, names: readonly string[], reason: string): void {
  for (const option of command.options) {
    const name = option.attributeName();
    if (names.includes(name) && command.getOptionValueSource(name) === 'cli')
      command.error(`error: ${option.long} ${reason}`);
  }
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
