import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { ImportResponse } from '@themisdb/protocol';
import { stampOf } from './parquet-folder.ts';

/** The first checkpoints had no version, and counted bytes instead of records. */
export const stateVersion = 2;

/**
 * The checkpoint of an import. It is stored next to the input file and removed when the import
 * completes.
 */
export interface ImportState<Choices> {
  readonly version?: number;
  /**
   * A unique ID of this import. It is part of each request's idempotency key, so the server can recognize a
   * request that it has already committed.
   */
  readonly id: string;
  readonly choices: Choices;
  /** The collection's id, which detects a collection that was dropped and recreated under the same name. */
  readonly collectionId: number;
  /** The file's size and modification time, which detect a changed file. */
  readonly fileBytes: number;
  readonly fileMtimeMs: number;
  /** So many records are stored or counted as failed. */
  readonly done: number;
  readonly totals: ImportResponse;
  /** Whether a request may have been sent whose outcome is unknown. */
  readonly isUncertain: boolean;
  readonly savedMs: number;
}

function statePath(file: string): string {
  return `${file}.themis-import`;
}

export function readState<Choices>(file: string): ImportState<Choices> | undefined {
  const path = statePath(file);
  if (!existsSync(path)) return undefined;
  return JSON.parse(readFileSync(path, 'utf8')) as ImportState<Choices>;
}

/** Whether the file is unchanged since the import started. */
export function isSameFile(file: string, state: ImportState<unknown>): boolean {
  const { size, mtimeMs } = stampOf(file);
  return state.fileBytes === size && state.fileMtimeMs === mtimeMs;
}

/** Saves the state atomically, so that a crash leaves either the old state or the new one. */
export function writeState(file: string, state: ImportState<unknown>): void {
  const path = statePath(file);
  writeFileSync(`${path}.new`, JSON.stringify(state));
  renameSync(`${path}.new`, path);
}

export function removeState(file: string): void {
  rmSync(statePath(file), { force: true });
}
