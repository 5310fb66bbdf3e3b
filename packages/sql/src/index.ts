export type * as pg from '@pgsql/types';
export {
  callUnitsMax,
  clocklessContext,
  elementUnits,
  isCostly,
  mustFitBudget,
  mustFitRow,
  rowBudget,
  tokenShare,
  utcContext,
  withinBudget,
} from './budget.ts';
export type * from './contract.ts';
export {
  isRaised,
  raisedError,
  raisedFacts,
  sqlError,
  sqlstateOf,
  toSqlError,
  unsupported,
} from './errors.ts';
export { packedRowsOf, slotOf, typeOfNumber, type PackedRows, type Slot } from './packed-rows.ts';
export { loadSqlParser } from './parser.ts';
export {
  parseQualifiedName,
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  restrictedKeywords,
} from './identifiers.ts';
export {
  chooseOverload,
  type Overload,
  builtInRoutines,
  defineFunction,
  definitionOf,
  externalRoutines,
  resolveFunction,
  resolveOperator,
  implementationOf,
  isVolatileName,
  routineKindOf,
  routineByKey,
  routineOf,
  editorsOf,
} from './functions/resolve.ts';
export type { Drafts, Editor } from './drafts.ts';
export type { RoutineDefinition } from './routines/definition.ts';
export { innerArray, shapeOf } from './dimensions.ts';
export * as calendar from './types/calendar.ts';
export * as decimals from './types/decimal.ts';
export { numericLimits } from './types/numeric.ts';
export {
  castRoutine,
  commonType,
  findCast,
  listedCasts,
  readsWithModifier,
} from './types/casts.ts';
export { changesIntervalUnits, unitLengths, unitName } from './types/interval.ts';
export { decodeText, isUtf8Name, withoutNul } from './types/define.ts';
export { enumOf, enumType } from './types/enums.ts';
export { tryParseBoolean } from './types/integers.ts';
export { toDocument, toJsonText } from './types/json-forms.ts';
export {
  documentText,
  fromJsonb,
  hasDigits,
  loadedWithDigits,
  isJsonObject,
  plainDocument,
  withoutNulEscape,
} from './types/json.ts';
export { formatType, typeModifier } from './types/modifiers.ts';
export {
  triggerArguments,
  describedRecord,
  openRecord,
  userTypeOf,
  typeKey,
  compositeType,
  allTypes,
  arrayTypeOf,
  recordType,
  typeByName,
  typeByOid,
  types,
} from './types/registry.ts';
export {
  columnStorage,
  isJsonText,
  jsonTextMark,
  documentStorage,
  sqlTypeOfColumn,
} from './types/storage.ts';
export { abbreviations as zoneAbbreviations, offsetText, tryTimeZone } from './types/time-zones.ts';
export { nextSqlToken, normalizeSql, sqlTokens, type SqlToken } from './tokens.ts';
export { omittedBound } from './functions/array-shapes.ts';
export type { KeyQuery } from './functions/gin.ts';
export { asciiPatternMark, unmarkedPattern } from './functions/compile-regex.ts';
export {
  lexemeOfToken,
  queryParsers,
  repeatsMax,
  snowballStemmer,
} from './text-search/configurations.ts';
export { clausesOfQuery, positionalTestOf } from './text-search/match.ts';
export { positionalRankOf, type RankCall, type RankShares } from './text-search/rank.ts';
export { textTokens } from './text-search/tokens.ts';
export {
  eachLexeme,
  occurrenceAt,
  positionMax,
  positionOf,
  weightOf,
  textSearchConfigs,
} from './types/tsvector.ts';
export {
  collationLocale,
  collationNames,
  hasOnlyAsciiLetters,
  isBuiltInCollation,
  isCollatable,
  tryIcuCollation,
} from './types/collations.ts';
export { toName } from './types/strings.ts';
export { anyCharacters, characterLength, matchLike, parseLike, type LikePart } from './like.ts';
export { untyped } from './types/untyped.ts';
export { isSpatial, shapeKinds } from './types/shapes.ts';
export { concreteTypes } from './routines/overloads.ts';
export { type DeclaredType } from './routines/definition.ts';
export { stopWordsOf } from './text-search/stop-words.ts';
export {
  conversion,
  conversions,
  isConversion,
  modifierRoutine,
  sortKeyRoutine,
} from './types/conversions.ts';
export { builtIn, builtInOverloads, builtIns } from './functions/index.ts';
export { uuidOf } from './functions/crypto.ts';
export { holdsTimes } from './types/ranges.ts';
export { snapshotText, type IdSnapshot } from './types/snapshots.ts';
export { isVector } from './types/vectors.ts';
export { vectorDistances, type VectorDistance } from './functions/vector-distances.ts';
