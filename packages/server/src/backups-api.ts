// What the command line needs for a backup target. The whole server takes most of a second to load.
export {
  partialBackupText,
  peekHead,
  type BackupRepository,
  type ChainSummary,
  type Manifest,
  type Origin,
  type ListedErasure,
  type Predecessor,
} from '@themisdb/backup/repository';
export { scavengeBuffers, tuneGarbageCollector } from './env/tune-gc.ts';
export { openRepository } from './node/open-repository.ts';
