export { ColumnInference, documentWriter, type DocumentColumn } from './documents.ts';
export { jsonRows } from './json-rows.ts';
export { ArrowReader, readArrowFile, type RecordBatch } from './reader.ts';
export { leavesOf } from './schema.ts';
export { ArrowWriter, endOfStream, failureOfStream, textDecimals } from './writer.ts';
