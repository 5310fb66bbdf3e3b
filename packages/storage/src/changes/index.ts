// The change log and idempotency records, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { changesPage, findChange, type FoundChange } from './describe-changes.ts';
export {
  decodeIdempotencyRecord,
  expiryEntryOf,
  idempotencySuffix,
} from './idempotency-records.ts';
export { describeTable, encodeEvent, eventsCollectionId, type RowEvent } from './row-events.ts';
