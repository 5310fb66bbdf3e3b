export { Columns } from './columns.ts';
export { concat, gatherOrNull, vectorOf } from './concat.ts';
export { BytesTable, NumberTable, grown } from './tables.ts';
export { dateOfTimestamp, dayMicros, timestampOf } from './times.ts';
export * from './vectors.ts';
