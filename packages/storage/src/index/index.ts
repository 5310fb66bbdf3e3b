// Index entries and search indexes, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { EntryEncoder, isKeyEnough, type RawEntry, StoredEntry } from './entries.ts';
export { mergeEdges } from './memory/adjacency.ts';
export { globalRangeOf, type KeyRange, keyRangeOf } from './range.ts';
export { indexEntriesOf } from './record-entries.ts';
export { checkedForm, segmentsOf } from './segments/encrypted-segments.ts';
export { hitOrder } from './segments/hit-order.ts';
export type { EntityChange } from './segments/entity-change.ts';
export { defaultSegmentLimits } from './segments/limits.ts';
export { noSlots } from './segments/slot-sets.ts';
export { IndexStatisticsCache } from './statistics.ts';
