export { peekHead } from './repository/files.ts';
export type { Manifest } from './repository/manifest.ts';
export { BackupRepository, type ChainSummary } from './repository/repository.ts';
export { gapWarning, missingPeriodWarning, olderPointsWarning } from './restore/restore-online.ts';
export { BackupService } from './jobs/backup-service.ts';
export { Restore, type RestoreOptions } from './restore/restore.ts';
export { backUp } from './snapshot/backup.ts';
export { openTarget, type TargetOptions } from './targets/open-target.ts';
