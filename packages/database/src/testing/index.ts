export * from './backups.ts';
export * from './test-database.ts';
