// The syntax tree of a function's body. Names of variables are resolved to slots, which are positions in a frame.
import type { AssignmentTarget, CodeVariables } from '@themisdb/planner';
import type { ParsedStatement, pg } from '@themisdb/sql';
import type { SqlRoutine } from '@themisdb/catalog';

/** A statement of SQL inside stored code. An expression is kept as a SELECT. */
export interface Sql {
  readonly parsed: ParsedStatement;
  /** The slots of the variables that it may use, which are its parameters. */
  readonly slots: readonly number[];
  readonly names: CodeVariables['names'];
  readonly conflict: CodeVariables['conflict'];
}

export interface Variable {
  readonly name: string;
  readonly line?: number;
  /** Undefined if the call or a statement gives the variable its type. */
  readonly type?:
    | { readonly name: pg.TypeName }
    | { readonly slot: number; readonly field: string | undefined }
    | undefined;
  readonly collation?: pg.CollateClause | undefined;
  readonly isConstant?: boolean;
  readonly isNotNull?: boolean;
  readonly initial?: Sql | undefined;
  readonly cursor?: {
    readonly parameters: readonly number[];
    readonly query: Sql;
    readonly isForwardOnly: boolean;
  };
}

/** A variable, or a part of one. */
export interface Target {
  readonly slot: number;
  /** Set if the only step selects a field. */
  readonly field?: string | undefined;
  readonly part?: NonNullable<AssignmentTarget['part']> & { readonly sql: Sql };
}

export interface Into {
  readonly targets: readonly Target[];
  readonly isStrict: boolean;
}

/** A query, or with `using` an expression that computes the text of one. */
export interface Source {
  readonly sql: Sql;
  readonly using?: readonly Sql[];
}

export interface Block {
  readonly kind: 'block';
  readonly label: string | undefined;
  readonly declared: readonly number[];
  readonly body: readonly Statement[];
  readonly handlers: readonly {
    readonly conditions: readonly string[];
    readonly body: readonly Statement[];
  }[];
  /** The slot of SQLSTATE. That of SQLERRM follows. */
  readonly errorSlot: number;
}

export interface Open {
  readonly kind: 'open';
  readonly slot: number;
  /** Undefined for a bound cursor. */
  readonly source?: Source;
  readonly args: readonly Sql[];
  readonly isForwardOnly: boolean;
}

export type Iteration =
  | { readonly over: 'while'; readonly condition: Sql | undefined }
  | {
      readonly over: 'range';
      readonly slot: number;
      readonly from: Sql;
      readonly to: Sql;
      readonly by: Sql | undefined;
      readonly isReverse: boolean;
    }
  | { readonly over: 'rows'; readonly targets: readonly Target[]; readonly source: Source }
  | { readonly over: 'cursor'; readonly targets: readonly Target[]; readonly open: Open }
  | {
      readonly over: 'array';
      readonly targets: readonly Target[];
      readonly array: Sql;
      readonly slice: number;
    };

export interface Raise {
  readonly kind: 'raise';
  readonly level: string;
  readonly condition: string | undefined;
  readonly format: string | undefined;
  readonly args: readonly Sql[];
  readonly options: readonly (readonly [name: string, value: Sql])[];
}

export interface Fetch {
  readonly kind: 'fetch';
  readonly slot: number;
  readonly direction: 'forward' | 'backward' | 'absolute' | 'relative';
  readonly count: Sql | number;
  /** Undefined for MOVE. */
  readonly targets: readonly Target[] | undefined;
}

export type Action =
  | Block
  | Open
  | Raise
  | Fetch
  | { readonly kind: 'assign'; readonly target: Target; readonly value: Sql }
  | {
      readonly kind: 'if';
      readonly subject?: { readonly slot: number; readonly value: Sql } | undefined;
      readonly branches: readonly {
        readonly condition: Sql;
        readonly body: readonly Statement[];
      }[];
      /** Undefined for a CASE without ELSE. */
      readonly otherwise: readonly Statement[] | undefined;
    }
  | {
      readonly kind: 'loop';
      readonly label: string | undefined;
      readonly iteration: Iteration;
      readonly body: readonly Statement[];
    }
  | {
      readonly kind: 'exit' | 'continue';
      readonly label: string | undefined;
      readonly condition: Sql | undefined;
    }
  | { readonly kind: 'return' | 'return next'; readonly value: Sql | undefined }
  | { readonly kind: 'return query' | 'perform'; readonly source: Source }
  | { readonly kind: 'sql'; readonly source: Source; readonly into: Into | undefined }
  | { readonly kind: 'call'; readonly sql: Sql; readonly targets: readonly (Target | undefined)[] }
  | { readonly kind: 'assert'; readonly condition: Sql; readonly message: Sql | undefined }
  | {
      readonly kind: 'diagnostics';
      readonly isStacked: boolean;
      readonly items: readonly (readonly [Target, string])[];
    }
  | { readonly kind: 'close'; readonly slot: number }
  | { readonly kind: 'commit' | 'rollback'; readonly isChained: boolean }
  | { readonly kind: 'null' };

export type Statement = Action & { readonly line: number };

export interface Program {
  /** The parameters come first, then FOUND, and then the `triggerVariables` of a trigger function. */
  readonly variables: readonly Variable[];
  readonly block: Statement;
  /** Whether it has more than expressions without subqueries. */
  readonly runsStatements: boolean;
}

export const triggerVariables: readonly string[] =
  'new old tg_name tg_when tg_level tg_op tg_relid tg_relname tg_table_name tg_table_schema tg_nargs tg_argv'.split(
    ' ',
  );

export function returnsPseudoType({ result }: Pick<SqlRoutine, 'result'>, name: string): boolean {
  return result.schema === 'pg_catalog' && result.name === name && result.isArray !== true;
}
