// The files of backups, which can be read and written without loading a database.
export { partialBackupText } from './format/format.ts';
export { peekHead } from './repository/files.ts';
export type { Manifest, Origin } from './repository/manifest.ts';
export { BackupRepository, type ChainSummary } from './repository/repository.ts';
export { openTarget, type TargetOptions } from './targets/open-target.ts';
export type { ListedErasure } from '@themisdb/database';
export type { Predecessor } from './restore/predecessors.ts';
