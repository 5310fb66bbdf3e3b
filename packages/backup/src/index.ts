export { BackupService } from './jobs/backup-service.ts';
export { backUp, type Lines } from './snapshot/backup.ts';
export type { Part } from './restore/part-reader.ts';
export { checkFirstPart, restore, type Restored, type RestoreOptions } from './restore/restore.ts';
export { StandbyService, type StandbyDeps } from './standby/standby.ts';
