export { mustFindFunction } from './compiler/call.ts';
export { evaluateAll, FoldingContext } from './compiler/code.ts';
export { compileCode, compileExpression } from './compiler/compile.ts';
export {
  constantValue,
  foldConstants,
  isConstant,
  valueToExpression,
} from './compiler/constant.ts';
export { literalValue } from './compiler/literal-value.ts';
export { isMovable, needsSession } from './compiler/movable.ts';
export { writtenAttributes } from './compiler/sql-forms.ts';
export { decodeExpression, encodeExpression } from './compiler/codec.ts';
export {
  attributeWithText,
  clockOf,
  compileSetCall,
  objectWithOnly,
  relativeTime,
} from './compiler/typed-call.ts';
export {
  type Accumulator,
  type AggregateFunction,
  aggregateTable,
} from './functions/aggregates.ts';
export { unique } from './functions/array-set.ts';
export { asBucketing, type BucketEnd, bucketEndOf, type Bucketing } from './functions/bucketing.ts';
export { decimalAggregates } from './functions/decimal.ts';
export { finite } from './functions/define.ts';
export type { Encodings } from './functions/external.ts';
export { type Analysis, isAnalysis } from './functions/graph-analyses.ts';
export { nearnessMetrics } from './functions/nearness.ts';
export { objectAttributesMax } from './functions/object.ts';
export {
  type SortedInput,
  SortingAccumulator,
  sqlAggregate,
  type SqlAggregate,
} from './functions/sql-aggregates.ts';
export { findFunction, functionTable } from './functions/table.ts';
export { comparablePointTime, loadPointTime, storePointTime } from './functions/point-times.ts';
export { phraseArguments } from './functions/text.ts';
export { kernelOf, quotientKernelOf } from './kernels/index.ts';
export { distanceKernelOf } from './kernels/vectors.ts';
export { doublesOf, isText, type Kernel, plainNumbers } from './kernels/kernel.ts';
export { decimalKernel, keepingKernel, unitsOf } from './kernels/numbers.ts';
export type {
  CompileScope,
  Evaluate,
  EvaluationContext,
  InvariantValue,
  Row,
} from './runtime/contract.ts';
export { toInteger, truthy } from './runtime/convert.ts';
export { add, subtract } from './runtime/exact.ts';
export { KeySet, KeyTable } from './runtime/key-table.ts';
export { isSmall, mustBeComparableAtOnce, sortInSteps } from './runtime/large-value.ts';
export { MergeSorter } from './runtime/merge-sort.ts';
export { engineValue } from './runtime/params.ts';
export { QueryLocalCache } from './runtime/query-local-cache.ts';
export { integersBetween } from './runtime/range.ts';
export { EvaluationSuspended, ReplayLog, resume, settle } from './runtime/steps.ts';
export { type PatternSyntax, prefixOf, textAfter } from './runtime/text-prefix.ts';
export { identityKey } from './runtime/identity-key.ts';
export { valueBytes } from './runtime/value-bytes.ts';
export { keyOf, valueKey } from './runtime/value-key.ts';
export {
  asStrictCall,
  form,
  hasArguments,
  immutableCall,
  isCallOf,
  isPure,
  isSqlNode,
  noSpan,
  operandsOf,
  type ArrayComparison,
  type Binary,
  type BoundMember,
  type BoundProperty,
  type Expansion,
  type Ternary,
  type Call,
  type Callee,
  type Expression,
  type FormName,
  type FunctionCall,
  type ObjectLiteral,
  type Program,
  type Property,
  type SqlNode,
  type Statement,
  type Satisfies,
} from './tree/expression.ts';
export { childrenOf, hasPart, mapOperands } from './tree/map-node.ts';
export { arrayElements, jsonbField, jsonbFieldText } from './tree/signatures.ts';

export type { ValueKey } from './runtime/value-key.ts';
