export { bindQuery } from './aql/bind.ts';
export { checkCopies } from './aql/copies.ts';
export { checkSize } from './aql/size.ts';
export {
  coveringAdvice,
  fetchedRowWeight,
  hasIndexOn,
  indexAdvice,
  isWorthwhile,
  routingAdvice,
} from './optimizer/advice.ts';
export { explainPlan, explanationValue } from './optimizer/explain.ts';
export { optimize, ruleNames } from './optimizer/optimize.ts';
export { tableText } from './optimizer/index-candidates.ts';
export { outlineOf } from './optimizer/outline.ts';
export { ginKeysOfField } from './optimizer/paths/gin.ts';
export { concealing, type Statistics } from './optimizer/rule.ts';
export {
  canRunOnShard,
  isColocatedJoin,
  isEachMovable,
} from './optimizer/rules/gather-from-shards.ts';
export { claimField, pathOfTextField, shownField, textField } from './optimizer/index-fields.ts';
export { shownExpression, sqlTextOfField } from './optimizer/sql/sql-text.ts';
export { Distribution } from './optimizer/statistics/distribution.ts';
export {
  type Assumption,
  parameterKey,
  Parameters,
  type Params,
} from './optimizer/statistics/parameters.ts';
export {
  type Sample,
  Samples,
  type SampleScope,
  type SampleStamp,
} from './optimizer/statistics/samples.ts';
export { asAccess, eachAccess, sameSteps } from './plan/attribute-access.ts';
export { type BatchStep, keysParameter, stepPlan } from './plan/batch-steps.ts';
export type { BoundPlan } from './plan/bound-plan.ts';
export { binary, reference } from './plan/build.ts';
export { keepsFirstRow, statementByKey, type StatementByKey } from './plan/by-key.ts';
export { columnsOf, coveredBy } from './plan/covering.ts';
export type { Explanation, PlanTree, QueryWarning } from './plan/explanation.ts';
export { withFullCount } from './plan/full-count.ts';
export type { AnalysisNode } from './plan/graph/analysis.ts';
export { type EdgeSide, edgeSides, endOf } from './plan/graph/edge-access.ts';
export {
  depthPart,
  type EdgePlan,
  type GraphOutput,
  type GraphPlan,
  type KnownAttribute,
  type PathPart,
  type PathSearchNode,
  type StepTest,
  type TraversalNode,
  integerKeyOf,
  keyPart,
  type WeightPlan,
} from './plan/graph/graph-node.ts';
export { lookupRangeOf } from './optimizer/rules/follow-links.ts';
export {
  type EdgeSource,
  type Link,
  type LinkEnd,
  linkOf,
  tryValueOfId,
} from './plan/graph/link-table.ts';
export { partsUsed } from './plan/graph/parts-used.ts';
export { isLocal, keyOf } from './plan/join-keys.ts';
export {
  type Access,
  type CollectNode,
  type CountNode,
  type DerivedNode,
  type FieldOrder,
  type GatherNode,
  type HashAccess,
  type IndexAccess,
  type TopRows,
  type JoinNode,
  type ModifyOptions,
  type Pipeline,
  type Plan,
  type PlanNode,
  type PointsAccess,
  type ReturnNode,
  type IndexFilter,
  type ScanNode,
  type SearchAccess,
  type SeriesEnd,
  type UnionAccess,
  type FilterNode,
  type LimitNode,
  type SubqueryNode,
  type WindowNode,
} from './plan/node.ts';
export {
  type AnalyticFunction,
  type AnalyticNode,
  type Frame,
  isStreaming,
} from './plan/relational.ts';
export { routeOf, usesGlobalIndex } from './plan/route.ts';
export {
  bindRowExpression,
  checkRowExpression,
  renameAttributes,
  splitIndexKey,
  wholeDocument,
} from './plan/row-expression.ts';
export {
  readsOneValue,
  type RoutingParameter,
  routingParameterOf,
  scannedOnAllShards,
  eachNode,
} from './plan/strategy.ts';
export { compileForPlanning, type TryEvaluate } from './optimizer/statistics/evaluate.ts';
export { mayChangeSettings, readsSettings } from './plan/settings.ts';
export type { FixedSetting } from './sql/changed-settings.ts';
export { partUsage, shortestPaths, Usage } from './plan/usage.ts';
export { expressionsOf, nestedOf, variablesOf, variablesOfPipeline } from './plan/variables.ts';
export {
  attributesOf,
  effectsOf,
  type Effects,
  hasEffect,
  writeEventsOf,
} from './plan/write-events.ts';
export {
  type BindOptions,
  bindStatement,
  type BoundStatement,
  type CompiledExpression,
  compileGinIndex,
  compileRowExpression,
  type ExpressionUse,
  indexedExpression,
  type ResultColumn,
  statementParams,
} from './sql/bind.ts';
export {
  declaredColumn,
  findRelation,
  hasAttributes,
  mustRelation,
  type RelationName,
  schemasFor,
  type TableColumn,
  keyColumnName,
  tableColumns,
} from './sql/collection-table.ts';
export {
  boundSettings,
  type CodeVariables,
  type RoutineCall,
  type SqlSchema,
  type SystemColumn,
  type AssignmentTarget,
  type CodeBinder,
} from './sql/context.ts';
export {
  type CollationNames,
  findCollation,
  mustCollation,
  nameOfCollation,
  shownCollation,
  collationFor,
} from './sql/expressions/collations.ts';
export { variableCollation } from './sql/routines/call-collation.ts';
export { textSearchConfigOf } from './sql/expressions/text-search.ts';
export { bindSqlComparison } from './sql/queries/comparisons-in-aql.ts';
export { routineBinder, viewBinder } from './sql/queries/view-in-aql.ts';
export { outputType } from './sql/routines/bind-routine.ts';
export { soleExpression } from './sql/routines/sql-body.ts';
export {
  CodeContext,
  type CodeExpression,
  compileCodeExpression,
} from './sql/routines/code-expression.ts';
export {
  isInput,
  isOutput,
  isPolymorphic,
  routinesIn,
  mustHaveNoNamesake,
  signatureType,
} from './sql/routines/routine-overloads.ts';
export {
  defaultOfColumn,
  hasDomain,
  rowTypeOf,
  typeDefinedBy,
  typeEntryNamed,
} from './sql/user-types.ts';
export {
  identityFunction,
  sequenceStateFunction,
  storedCallSuffix,
} from './sql/expressions/bind-call.ts';
export { viewSettingFunction } from './sql/view-setting.ts';
export { defaultText, nextvalText } from './sql/writes/write-target.ts';
export * as sqlTree from './sql/tree.ts';
export type { Expression } from './plan/expression.ts';

export type { Resolutions } from './sql/resolutions.ts';
export { castName, literalCastName } from './sql/stored/explicit-text.ts';
export {
  identifiedColumns,
  printStored,
  storedExpression,
  storedStatement,
} from './sql/stored/print-stored.ts';
export { recordResolutions } from './sql/stored/resolved-text.ts';
export { SourceTokens } from './sql/stored/source-tokens.ts';
export { storeSql, type StoreOptions } from './sql/stored/store-sql.ts';
export { derivedAttributes } from './optimizer/search/index-columns.ts';
export { portableFilter } from './plan/search/portable-filter.ts';
export { conjuncts, substitute } from './plan/rewrite.ts';
export { estimatePipeline } from './optimizer/cost.ts';
export { decisiveAttributes } from './optimizer/decisive-attributes.ts';
export { variablesAt } from './sql/scope.ts';
export * as sqlValues from './sql/expressions/typed.ts';

export type {
  EnumerateNode,
  IndexRangePlan,
  LetNode,
  MaterializeNode,
  ModifyNode,
  PlanAggregate,
  PlanWarning,
  PrimaryAccess,
  RangeBound,
  SortNode,
  UpsertNode,
} from './plan/node.ts';
export { isVolatileNode } from './plan/volatility.ts';
