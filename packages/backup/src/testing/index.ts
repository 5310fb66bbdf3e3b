export * from './backups.ts';
export * from './memory-backups.ts';
export * from './s3-server.ts';
