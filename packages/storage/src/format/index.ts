// Keys, records and log commands, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { type ChangeRecord, decodeChanges } from './change-codec.ts';
export { decodeBody } from './codec/row-codec.ts';
export { CommandWriter, operationsOf, timestampOfCommand } from './command.ts';
export { decodeCount, encodeCount } from './counters.ts';
export { envelopeBytes, timestampOf } from './envelope.ts';
export {
  changeOfKey,
  claimPrefixBytes,
  idAtEnd,
  isMeta,
  KeySpace,
  type KeyText,
  metaName,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  spaceOfText,
  type TextRange,
  textRangeOf,
  tokenBytes,
  transactionOf,
} from './keys.ts';
export { loadedChanges, sizeOfLoad } from './loaded-changes.ts';
export {
  coversRanges,
  decodeOwnership,
  hasToken,
  isWholeRing,
  type Ownership,
  withRange,
} from './owned-ranges.ts';
export { RecordPlace, RecordPlaces } from './record-place.ts';
export { CommittedRecord } from './record.ts';
export { writesOfRun } from './regions.ts';
export { decodeRetained } from './retained.ts';
export {
  onShard,
  partsOfRange,
  ringRangeOf,
  textOnShard,
  tokenOfKey,
  virtualShard,
} from './ring-keys.ts';
