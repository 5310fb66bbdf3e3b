import { themisError } from '@themisdb/protocol';

/**
 * The data format that this build reads and writes: the key layout of `keys.ts`, the record envelope and
 * the log commands. `versions.test.ts` opens a fixture of it, so an accidental change fails a test.
 */
export const formatVersion = 10;

/** @throws FORMAT_UNKNOWN unless `version` is the current data format. The data is left untouched. */
export function checkFormatVersion(version: number): void {
  if (version === formatVersion) return;
  const remedy =
    version < formatVersion
      ? 'run themisdb export for each collection (or pg_dump) with the build that wrote it, and themisdb import (or psql) with this one'
      : 'open it with the newer build that wrote it';
  throw themisError('FORMAT_UNKNOWN', {
    message: `the data has format ${version}, but this build reads format ${formatVersion}: ${remedy}`,
    details: { found: version, newest: formatVersion },
  });
}
