export { Columns, compacted, decodedBytes } from './columns.ts';
export { concat, fieldsOf, gatherOrNull, vectorOf } from './concat.ts';
export { BytesTable, NumberTable, firstCode, grown, hashBytes, hashNumber } from './tables.ts';
export { dateOfTimestamp, dayMicros, timestampOf } from './times.ts';
export * from './vectors.ts';
