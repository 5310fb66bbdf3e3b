export { valueBytes } from './runtime/value-bytes.ts';
export * from './contract/query-engine.ts';
export { isBatchedInTransaction } from './batched-write.ts';
export { defaultQueryLimits, makeQueryEngine } from './engine.ts';
export { removeSpillFiles } from './exec/spill/spill-folder.ts';
export { aggregateTable, functionFamilies, functionTable } from './functions/index.ts';
export { sqlTextOfField } from './optimizer/sql/sql-text.ts';
export { hasIndexOn, isWorthwhile } from './optimizer/advice.ts';
export { planBytesPerCharacter } from './planner.ts';
export { checkRowExpression, renameAttributes, wholeDocument } from './aql/row-expression.ts';
export {
  indexKindsWithExpressions,
  rowExpressionCompiler,
  rulesWithExpressions,
} from './storage-extensions.ts';
export {
  bindStatement,
  indexedExpression,
  compileGinIndex,
  compileRowExpression,
  statementParams,
  type BindOptions,
  type BoundStatement,
  type CompiledExpression,
  type ExpressionUse,
  type ResultColumn,
} from './sql/bind.ts';
export { collationFor } from './sql/collations.ts';
export { type RoutineCall, type CodeVariables, boundSettings } from './sql/context.ts';
export { ginKeysOfField } from './optimizer/paths/gin.ts';
export { defaultText, nextvalText } from './sql/write-target.ts';
export {
  findRelation,
  hasAttributes,
  mustRelation,
  schemasFor,
  declaredColumn,
  tableColumns,
  type RelationName,
  type TableColumn,
} from './sql/collection-table.ts';
export type { SqlSchema } from './sql/context.ts';
export * as sqlTree from './sql/tree.ts';
export { catalogKey } from './results/catalog-key.ts';
export { countWhile } from './exec/spill/spool.ts';
export { textSearchConfigOf } from './sql/text-search.ts';

export { asSqlViolation } from './exec/statement-writes.ts';
export { parseExpression as parseSqlExpression } from './sql/context.ts';
export { notReadOnly, withoutClock } from './live-plan.ts';
export {
  oidBlocks,
  oidOfCollection,
  typeDefinedBy,
  rowTypeOf,
  typeEntryNamed,
  hasDomain,
  defaultOfColumn,
} from './sql/user-types.ts';
export {
  type MarkedCall,
  routinesIn,
  signatureType,
  isPolymorphic,
  isOutput,
  isInput,
} from './sql/routine-overloads.ts';
export { soleExpression, outputType } from './sql/bind-routine.ts';
export {
  compileCodeExpression,
  type CodeExpression,
  CodeContext,
  type AssignmentTarget,
} from './sql/code-expression.ts';
export { triggeredTables } from './plan/write-events.ts';

export type * from './plan/bound-plan.ts';
export type * from './plan/explanation.ts';
export type { RoutingParameter, Strategy } from './plan/strategy.ts';
