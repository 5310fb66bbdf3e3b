export { peekHead } from './repository/files.ts';
export type { Manifest } from './repository/manifest.ts';
export { BackupRepository, type ChainSummary } from './repository/repository.ts';
export { BackupService } from './jobs/backup-service.ts';
export { backUp } from './snapshot/backup.ts';
export { openTarget, type TargetOptions } from './targets/open-target.ts';
export type { Part } from './restore/part-reader.ts';
export { restore, type Restored, type RestoreOptions } from './restore/restore.ts';
export { StandbyService, type StandbyDeps } from './standby/standby.ts';
