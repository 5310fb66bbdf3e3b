export { compileSchema, type Validate, type Violation } from './document/json-schema.ts';
export { tryCompilePattern } from '@themisdb/protocol/pattern';
export { SchemaWork } from './document/schema-work.ts';
export {
  compileDocumentSchema,
  type ValidateDocument,
  schemaRule,
} from './document/schema-rules.ts';
export { ttlIndex, ttlTimeMs } from './document/ttl-index.ts';
export { indexKinds } from './index-kinds.ts';
export type * from './contract/index-planner.ts';
export { collectionRules } from './rules/collection-rules.ts';
export { checkCollectionSpec, checkEncryptedNames, checkSchema } from './rules/check-spec.ts';
export { fromPlane } from './geo/planar.ts';
export { envelopeOf } from './geo/envelope.ts';
export {
  area,
  centroidDistance,
  distance,
  isWithinDistance,
  type Ellipsoid,
} from './geo/measure.ts';
export { NotAShape } from './geo/not-a-shape.ts';
export { contains, covers, equals, intersects, isInside } from './geo/relate.ts';
export {
  isCompound,
  pointShape,
  polygonOf,
  shapeInSteps,
  shapeOf,
  type GeoShape,
} from './geo/geo-shape.ts';
export { cosine, innerProduct, l1Distance, l2Distance, type Measure } from './vector/measures.ts';
export { MemoryVectors } from './vector/memory-vectors.ts';
export { metricOf, metrics, type Metric } from './vector/metric.ts';
export { searchOptionsOf } from './vector/search-options.ts';
export { vectorIndex } from './vector/vector-index.ts';
export { vectorQueryOf } from './vector/vector-search.ts';
export { earthRadius } from './geo/vector.ts';
export { isMeasurable, mustVector } from './vector/vector-value.ts';
export { analyseValue, type AnalysedValue } from './text/analysed-value.ts';
export { unitsOfToken, type Analyzer, type Token } from './text/analyzer.ts';
export { analyzerNames, analyzerOf, defaultTextAnalyzer } from './text/analyzers.ts';
export { marked, matchRangesOf } from './text/highlight.ts';
export { MinHash } from './text/minhash.ts';
export { isMatchAcross, occurrencesOf } from './text/occurrences.ts';
export { patternOf } from './text/pattern.ts';
export { isFuzziness } from './text/search-words.ts';
export { bm25, tfidf, type Scoring } from './text/score.ts';
export { countsOf, scoreTexts, type SearchedText } from './text/score-text.ts';
export { textIndex } from './text/index/text-index.ts';
export { likeParts } from './text/wildcard.ts';
export {
  SeriesAggregate,
  TooManyBuckets,
  type AggregateColumns,
  type AggregateRequest,
  type Fill,
  type Neighbours,
} from './timeseries/aggregate.ts';
export type { Point } from './timeseries/counters.ts';
export { BucketTotals, sumOf } from './timeseries/bucket-totals.ts';
export {
  bucketSizeOf,
  bucketStart,
  endOfLocalBucket,
  nextBucket,
  type BucketSize,
} from './timeseries/buckets.ts';
export {
  mustZone,
  toLocal,
  toUtc,
  zoneNames,
  zoneUnits,
  type Zone,
} from '@themisdb/protocol/time-zone';
export { sqlOperand } from './relational/sql-operand.ts';
export { isSeriesFunction, seriesFunctions, type SeriesFunction } from './timeseries/functions.ts';
export {
  sqlViolation,
  domainOf,
  duplicateKey,
  mustNotBeMaterialized,
  sqlColumnType,
  storedFrom,
  storedFromText,
} from './relational/sql-rules.ts';
export { asSqlViolation } from './relational/sql-duplicates.ts';
export { columnRules, mustHaveColumn } from './relational/column-rules.ts';
export { convertValue } from './relational/convert-value.ts';
export { referenceValidator } from './relational/foreign-keys.ts';
export { tryStoredTimestamp } from './relational/timestamps.ts';
export type * from './contract/row-expressions.ts';
export { tryStored, tryStoredBytes } from './relational/column-types.ts';
export {
  decimalDigitsMax,
  decimalSortKey,
  divideToDigits,
  significandOf,
  tryDecimal,
  tryExactNumber,
} from './relational/decimal.ts';
export {
  encodingOf,
  externalDocument,
  externalRow,
  externalValue,
  hasEncodings,
  jsonNullsAttribute,
  mustBeExternal,
  withJsonNulls,
  orderedValue,
  type Encoding,
} from './relational/external-values.ts';
export { noPartitionFor } from './relational/partition-rules.ts';
export {
  findReferring,
  findRows,
  keyText,
  References,
  rowOf,
  rowWithKey,
  valuesText,
  type Reference,
  type Row,
  type Table,
} from './relational/references.ts';
