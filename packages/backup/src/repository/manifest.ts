import { createHash } from 'node:crypto';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import type { BackupKeys } from './backup-keys.ts';
import type { Rewind } from './rewinds.ts';

/** One compressed, and possibly encrypted, file of a backup. */
export interface BackupFile {
  /** The path within the target. */
  readonly name: string;
  readonly bytes: number;
  /** The checksum of each block of the stored bytes: an HMAC if the file is encrypted. */
  readonly sha256: readonly string[];
}

/** The description of one full or incremental backup. */
export interface Manifest {
  /** The folder of the full backup and of the incremental backups that continue it. */
  readonly chain: string;
  /** The position in the chain. The full backup is number 1. */
  readonly number: number;
  /** The resume tokens of the change log between which the backup lies. A full backup has only `to`. */
  readonly from?: string | undefined;
  readonly to: string;
  /** The commit timestamp up to which the backup contains data. */
  readonly version: string;
  /** The backup contains all writes that were acknowledged before this time. */
  readonly timeMs: number;
  /** The periods in which the chain's backups were ahead of the clock, up to this one. */
  readonly rewinds?: readonly Rewind[] | undefined;
  /** The number of documents, changes and points. */
  readonly count: number;
  /** The files whose contents, in this order, form the backup. */
  readonly files: readonly BackupFile[];
  /** Set if the backup is partial. */
  readonly omittedShards?: readonly number[] | undefined;
  /** The identity of the cluster whose data the backup has. */
  readonly source: string;
  /** Set if the command line wrote the backup. The cluster neither continues nor removes such a chain. */
  readonly isDownloaded?: boolean | undefined;
  readonly encryption?: { readonly salt: string; readonly check: string } | undefined;
}

/** The writer of a chain. */
export type Origin = Pick<Manifest, 'source' | 'isDownloaded'>;

/** A manifest as read from a target. */
export interface StoredManifest extends Manifest {
  readonly format: number;
  /** Whether the manifest was written with these keys. */
  isSignedBy(keys: BackupKeys): boolean;
}

/** The layout of a chain. Format 4 has added its file `source`, and erasures (see erasure-list.ts). */
export const chainFormat = 4;
const oldestFormat = 3;
const envelope = z.object({
  format: z.int(),
  backup: z.unknown(),
  sha256: z.string(),
  hmac: z.string().optional(),
});

export const fileSchema: z.ZodType<BackupFile> = z.object({
  name: z.string().regex(/^(\w[\w.-]*\/)?\w[\w.-]*$/),
  bytes: z.int(),
  sha256: z.array(z.string()),
});

const manifestSchema = z.object({
  chain: z.string(),
  number: z.int(),
  from: z.string().optional(),
  to: z.string(),
  version: z.string(),
  timeMs: z.number(),
  rewinds: z.array(z.object({ fromMs: z.number(), toMs: z.number() })).optional(),
  count: z.int(),
  files: z.array(fileSchema),
  omittedShards: z.array(z.int()).optional(),
  source: z.string(),
  isDownloaded: z.boolean().optional(),
  encryption: z.object({ salt: z.string(), check: z.string() }).optional(),
});

export function encodeManifest(backup: Manifest, keys: BackupKeys | undefined): Uint8Array {
  const text = JSON.stringify(backup);
  const stored = { format: chainFormat, backup, sha256: hashOf(text), hmac: keys?.sign(text) };
  return Buffer.from(`${JSON.stringify(stored, undefined, 2)}\n`);
}

/** Returns undefined if the manifest is damaged. @throws FORMAT_UNKNOWN */
export function decodeManifest(bytes: Buffer): StoredManifest | undefined {
  const { data: stored } = envelope.safeParse(tryJson(bytes));
  if (stored === undefined) return undefined;
  const text = JSON.stringify(stored.backup ?? null);
  if (hashOf(text) !== stored.sha256) return undefined;
  const { format } = stored;
  if (format < oldestFormat || format > chainFormat)
    throw themisError('FORMAT_UNKNOWN', {
      message: `the backup has format ${format}, and this version reads formats ${oldestFormat} to ${chainFormat}; restore it with the version that wrote it`,
    });
  const { data } = manifestSchema.safeParse(stored.backup);
  return data && { ...data, format, isSignedBy: (keys) => keys.sign(text) === stored.hmac };
}

export function tryJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
