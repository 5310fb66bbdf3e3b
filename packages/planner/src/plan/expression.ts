/**
 * The expression types of the logical plan. The plan, the optimizer and the executor import them from this file, not
 * from a parser. They currently have the same shape as AQL's syntax tree; `node.ts` lists the additional guarantees
 * that hold after binding.
 */
export type {
  ArrayComparison,
  Binary,
  Expression,
  FunctionCall,
  ObjectLiteral,
  Property,
  Reference,
  Satisfies,
  Span,
} from '@themisdb/aql';
