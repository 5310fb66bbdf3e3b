export type * from './api/index.ts';
export * from './date-math.ts';
export * from './date-parse.ts';
export type * from './documents.ts';
export * from './encrypted-value.ts';
export * from './entity-id.ts';
export * from './api/error-body.ts';
export * from './errors.ts';
export * from './duration.ts';
export * from './doctor/examination.ts';
export * from './health.ts';
export * from './doctor/incident-findings.ts';
export * from './json.ts';
export { stringifyExactly, stringifyJson, stringifyLosslessly } from './json-writer.ts';
export { isPrintedDouble, significandOf, survivesAsDouble } from './number-texts.ts';
export { keptDigitsOf, stringifyWithKeptDigits } from './kept-digits.ts';
export * from './key-uuid.ts';
export type * from './metrics.ts';
export * from './names.ts';
export * from './ndjson.ts';
export * from './request-frame.ts';
export * from './search-tokens.ts';
export { sha1 } from './sha1.ts';
export * from './signed-request.ts';
export * from './sizes.ts';
export * from './usage.ts';
export * from './sql.ts';
export * from './sql-identifiers.ts';
export * from './sql-values.ts';
export type * from './sessions.ts';
export * from './statements.ts';
export * from './retry-reasons.ts';
export * from './urn.ts';
export * from './uuid.ts';
export { version } from './version.ts';
export {
  accountKinds,
  asStringTooLong,
  memoryRefusal,
  transactionTooLarge,
} from './memory-errors.ts';
export * from './columns.ts';
export { isOnePiece, jsonPieces, jsonPiecesOfItems } from './json-pieces.ts';
export { jsonUnitsLeft } from './json-size.ts';
export * from './backups.ts';
export type * from './jobs.ts';
export * from './erasure.ts';
export type * from './recovery.ts';
export * from './live.ts';
export * from './orm-query.ts';
export * from './orm-session.ts';
export * from './token-options.ts';
export type { FollowerBody, ReplicationBody } from './api/replication.ts';
export * from './placement.ts';
export {
  attributeFor,
  attributeOfColumn,
  columnOfAttribute,
  shortenedNames,
} from './column-names.ts';
