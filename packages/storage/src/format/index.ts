// Keys, records and log commands, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { type ChangeRecord, decodeChanges, encodeChanges } from './change-codec.ts';
export { writeDate, writeDecimal, writeVector } from './codec/compact.ts';
export { decodeValueAt } from './codec/decode.ts';
export {
  beginDocument,
  encodeAttribute,
  encodeMapHeader,
  encodeNumber,
  encodeString,
  encodeValue,
} from './codec/encode.ts';
export { getU16, getU32, setU32, setU64 } from './codec/integers.ts';
export { decodeField, fieldAt, noField, PackedRowWriter } from './codec/packed-row.ts';
export {
  copyField,
  decodeBody,
  derivedKey,
  encodeColumn,
  RowCodec,
  rowCodecOf,
} from './codec/row-codec.ts';
export { skipValue } from './codec/skip.ts';
export { decodeText } from './codec/text.ts';
export { CommandWriter, operationsOf, timestampOfCommand } from './command.ts';
export { decodeCount, encodeCount } from './counters.ts';
export { encodeRemovedKey } from './entity-key.ts';
export { envelopeBytes, isStaged, isTombstone, stagedEnvelope, timestampOf } from './envelope.ts';
export {
  changeOfKey,
  claimPrefixBytes,
  idAtEnd,
  isMeta,
  KeySpace,
  type KeyText,
  metaName,
  ownerBytes,
  ownerOf,
  rangeOf,
  recordKeyBytes,
  space,
  spaceOf,
  spaceOfText,
  stagedPrefixBytes,
  type TextRange,
  textRangeOf,
  tokenBytes,
  transactionOf,
} from './keys.ts';
export {
  decodePage,
  encodePage,
  loadedChanges,
  pageChangesMax,
  sizeOfLoad,
} from './loaded-changes.ts';
export {
  coversRanges,
  decodeOwnership,
  hasToken,
  isWholeRing,
  type Ownership,
  withRange,
} from './owned-ranges.ts';
export { RecordPlace, RecordPlaces } from './record-place.ts';
export {
  type AnyRecord,
  BufferedRecord,
  CommittedRecord,
  StagedRecord,
  unlimited,
  type VersionCell,
} from './record.ts';
export { sentFileBytes, writesOfRun } from './regions.ts';
export { decodeRetained } from './retained.ts';
export {
  keysInRingRange,
  onShard,
  partsOfRange,
  type ShardRange,
  RingFinder,
  keyTokensOf,
  textOnShard,
  tokenOfKey,
  virtualShard,
} from './ring-keys.ts';
export { mustBeLive, periodOfKey } from './timed-keys.ts';
export { expiredUpTo, provisionalFrom } from './timestamp.ts';
