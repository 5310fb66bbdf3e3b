/** The expression types of the logical plan. `node.ts` lists the guarantees that hold after binding. */
export type { Reference, Span } from '@themisdb/aql';
export type {
  ArrayComparison,
  Binary,
  Expression,
  FunctionCall,
  ObjectLiteral,
  Property,
  Satisfies,
} from '@themisdb/expression';
