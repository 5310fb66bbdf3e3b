import type { FunctionCall } from '@themisdb/expression';
import type { BindContext } from '../bind-context.ts';

/** The error for a FUSE() call in an unsupported position. */
export function misplacedFuse({ span }: FunctionCall, context: BindContext): Error {
  return context.error(
    'AQL_INVALID_ARGUMENT',
    span,
    'FUSE() ranks the rows of one FOR, and must be used in a COLLECT, or in a SORT with LIMIT: FOR d IN collection LET score = FUSE(…, …) SORT score DESC LIMIT 10.',
  );
}
