import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { themisError } from '@themisdb/protocol';

/**
 * One file of a backup. A file of the kind `changes` is an incremental backup, which holds all changes since
 * the end of the previous file.
 */
export interface BackupPart {
  readonly file: string;
  readonly kind: 'full' | 'changes';
  /** The change log's resume token at the end of this file. */
  readonly to: string;
  /** The commit timestamp up to which the file contains data. `time` is the same moment as a date. */
  readonly version: string;
  readonly time: string;
  /** The number of documents (full backup) or changes (incremental backup). */
  readonly count: number;
  readonly bytes: number;
  /** The checksum of the file: an HMAC if the file is encrypted. */
  readonly sha256: string;
  /** The salt of the key derivation, if the file is encrypted. */
  readonly salt?: string | undefined;
}

export interface Manifest {
  readonly format: 1;
  readonly parts: readonly BackupPart[];
}

const name = 'backup.json';

/** Reads a backup folder's manifest, or returns an empty one if there is none. @throws BACKUP_CORRUPT */
export function readManifest(folder: string): Manifest {
  const path = join(folder, name);
  if (!existsSync(path)) return { format: 1, parts: [] };
  try {
    const manifest = JSON.parse(readFileSync(path, 'utf8')) as Manifest;
    if (manifest.format === 1 && Array.isArray(manifest.parts)) return manifest;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw themisError('BACKUP_CORRUPT', { message: `${path} is not a valid backup manifest` });
}

/** Replaces the manifest atomically: a crash leaves either the old one or the new one. */
export function writeManifest(folder: string, manifest: Manifest): void {
  const path = join(folder, name);
  writeFileSync(`${path}.new`, `${JSON.stringify(manifest, undefined, 2)}\n`, {
    mode: 0o600,
    flush: true,
  });
  renameSync(`${path}.new`, path);
}

/**
 * Selects the files needed for point-in-time recovery to `time`: the last full backup before it and the
 * incremental backups that follow. Without `time`, selects the files for the latest state.
 * @throws INVALID_FIELD if the oldest full backup is newer than `time`.
 */
export function partsUpTo(folder: string, time: Date | undefined): readonly BackupPart[] {
  const { parts } = readManifest(folder);
  const isWanted = ({ time: at }: BackupPart): boolean =>
    time === undefined || new Date(at) <= time;
  const start = parts.findLastIndex((part) => part.kind === 'full' && isWanted(part));
  if (start === -1) {
    const first = parts.find(({ kind }) => kind === 'full')?.time;
    throw themisError('INVALID_FIELD', {
      message:
        first === undefined
          ? `there is no backup in ${folder}; give the folder that themisdb backup wrote`
          : `the oldest full backup is from ${first}: it cannot be restored to an earlier time`,
    });
  }
  const wanted = [parts[start]!];
  for (const part of parts.slice(start + 1)) {
    if (part.kind === 'full') break;
    wanted.push(part);
    // This file ends after the target time, so later files are not needed.
    if (!isWanted(part)) break;
  }
  return wanted;
}
