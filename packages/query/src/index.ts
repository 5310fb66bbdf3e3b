export { valueBytes } from './runtime/value-bytes.ts';
export * from './contract/query-engine.ts';
export { isBatchedInTransaction } from './batched-write.ts';
export { defaultQueryLimits, makeQueryEngine } from './engine.ts';
export { removeSpillFiles } from './exec/spill/spill-folder.ts';
export { aggregateTable, functionFamilies, functionTable } from './functions/index.ts';
export { hasIndexOn, isWorthwhile } from './optimizer/advice.ts';
export { planBytesPerCharacter } from './planner.ts';
export { checkRowExpression, renameAttributes } from './aql/row-expression.ts';
export {
  indexKindsWithExpressions,
  rowExpressionCompiler,
  rulesWithExpressions,
} from './storage-extensions.ts';
