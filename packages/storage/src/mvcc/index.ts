// Snapshots and the column cache, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { type ColumnRows, overlaidRows } from './columns/column-rows.ts';
export { type ColumnSource, columnSourceOf } from './columns/decode-columns.ts';
export { rowsPerRead, sizedScan } from './sized-scan.ts';
export { SortedTexts } from './sorted-texts.ts';
