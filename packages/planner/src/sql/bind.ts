import { thresholds, type Value } from '@themisdb/base';
import {
  sqlNameOf,
  type CollectionInfo,
  type ColumnSpec,
  type SqlIndex,
  type CollationRef,
} from '@themisdb/catalog';
import {
  sqlError,
  types,
  unsupported,
  type DomainDefinition,
  type pg,
  type SqlType,
  type ColumnStorage,
} from '@themisdb/sql';
import { findColumn } from '@themisdb/storage';
import { columnOfAttribute } from '@themisdb/protocol';
import { engineValue, immutableCall, needsSession, clockOf } from '@themisdb/expression';
import type { BoundPlan } from '../plan/bound-plan.ts';
import { asAccess } from '../plan/attribute-access.ts';
import { callFunction } from './expressions/bind-call.ts';
import { bindExpression, bindParameter } from './expressions/bind-expression.ts';
import { bindMerge } from './writes/bind-merge.ts';
import { bindWrite } from './writes/bind-modify.ts';
import { assigned } from './writes/write-target.ts';
import { bindSelect } from './queries/bind-select.ts';
import { mustBe, resolved } from './expressions/coerce.ts';
import { fixedSettingsOf, type FixedSetting } from './changed-settings.ts';
import { declaredColumn, readAttribute, tableOver } from './collection-table.ts';
import {
  BindContext,
  type Binders,
  clockParameter,
  parameterArray,
  type PolicySubject,
  type Scope,
  type Site,
  type SqlSchema,
} from './context.ts';
import { ownKey } from './expressions/operators.ts';
import { policyFilterQuery } from './policy-filter.ts';
import { Scope as NameScope, variablesAt, type Variables } from './scope.ts';
import { searchedTexts } from './expressions/text-search.ts';
import { namesOf, nodeAs, walk } from './tree.ts';
import {
  arrayOf,
  dependence,
  form,
  isVolatile,
  literal,
  typedForm,
  variable,
  type Typed,
  implicitCollation,
} from './expressions/typed.ts';
import { inDomain } from './user-types.ts';
import { withWriteQueries } from './writes/write-queries.ts';
import { restrictSystemScans } from './expressions/system-lookups.ts';
import { unbindRowExpression, encodeRowExpression } from '../plan/row-expression.ts';
import { assignedInCode } from './routines/code-assignment.ts';
import { mustSpoolOnce } from './queries/bind-from.ts';

export const binders: Binders = {
  assignment: assignedInCode,
  expression: bindExpression,
  select: bindSelect,
  write: bindWrite,
};

export interface ResultColumn {
  readonly name: string;
  readonly type: SqlType;
  readonly typmod: number;
  readonly collation?: CollationRef | undefined;
  readonly domain?: DomainDefinition | undefined;
  /** 0 unless the value is a column of a table. */
  readonly tableOid: number;
  readonly columnNumber: number;
}

export interface BoundStatement extends BoundPlan {
  readonly parameterTypes: readonly SqlType[];
  /** The numbers of the parameters without a declared type in whose place a string literal could mean something else. */
  readonly unlikeLiterals: ReadonlySet<number>;
  /** The numbers of the parameters without a declared type that are compared with an attribute, or may end up in one. It has no type either. */
  readonly typedLikeAttributes: ReadonlyMap<number, 'compared' | 'stored'>;
  /** Undefined if the statement returns no rows. */
  readonly columns: readonly ResultColumn[] | undefined;
  /** The tables and views that the statement names. */
  readonly named: readonly CollectionInfo[];
  /** Whether the statement has a clause such as FOR UPDATE. */
  readonly locksRows: boolean;
  /** Whether it sorts rows by `ctid`, or compares two of them by order. */
  readonly ordersByCtid: boolean;
  /** The settings that its calls must not change. */
  readonly fixedSettings: readonly FixedSetting[] | undefined;
  /** The names of the functions of `SqlSchema.functions` that it calls, and of the system tables that it reads. */
  readonly sessionCalls: ReadonlySet<string>;
  /** The functions of users that it calls, except for those that are inlined. */
  readonly routines: readonly CollectionInfo[];
  readonly procedure: BindContext['procedure'];
}

export interface BindOptions {
  /** The parameters. See `nullTestedParams` and `prunings` for how the plan depends on them. */
  readonly values?: readonly Value[];
  /** Whether `IN`, `ANY` and `ALL` join their subqueries, which can spill, instead of collecting them in arrays. */
  readonly joinsSubqueries?: boolean;
  readonly subject?: PolicySubject;
}

/**
 * The binder of SQL: translates SELECT, INSERT, UPDATE, DELETE or MERGE to an unoptimized logical plan.
 *
 * @param declared The types of the parameters, where the client has given them.
 * @throws A ThemisError with PostgreSQL's SQLSTATE.
 */
export function bindStatement(
  tree: pg.Node,
  schema: SqlSchema,
  declared: readonly (SqlType | undefined)[],
  { values, joinsSubqueries = false, subject }: BindOptions = {},
): BoundStatement {
  const context = new BindContext(schema, binders, declared, values);
  context.joinsSubqueries = joinsSubqueries;
  context.subject = subject;
  context.topWithClause = (Object.values(tree)[0] as pg.SelectStmt).withClause;
  const scope: Scope = new NameScope();
  scope.resolutions = schema.resolutions;
  scope.variables = parameterVariables(context);
  const { nodes, outputs: given } =
    'SelectStmt' in tree
      ? bindSelect(tree.SelectStmt, scope, context)
      : 'MergeStmt' in tree
        ? bindMerge(tree.MergeStmt, scope, context)
        : bindWrite(tree, scope, context);
  const outputs = given?.map(({ name, value }) => ({ name, value: resolved(value, context) }));
  const results = context.subjectValues ?? outputs?.map(({ value }) => value.expression);
  const root =
    subject?.asFilter !== undefined
      ? policyFilterQuery(nodes, context)
      : results
        ? [...nodes, context.return(arrayOf(results))]
        : nodes;
  mustSpoolOnce(context);
  restrictSystemScans(root, context);
  for (const numbers of context.parametersOfOneType)
    for (const number of numbers)
      context.parameterTypes[number - 1] ??= context.parameterTypes[numbers[0]! - 1];
  const parameterTypes = context.parameterTypes.map((type, i) => {
    if (type === undefined)
      throw sqlError('42P18', `could not determine data type of parameter $${i + 1}`);
    return type;
  });
  const names = context.hasParameterArray
    ? [parameterArray]
    : parameterTypes.map((_, i) => String(i + 1));
  const runtimeParams = new Set([clockParameter, ...names]);
  const { literals, reads, writes, named } = context;
  const parameters = [...runtimeParams, ...literals.keys()];
  const whole = [...context.prelude, ...withWriteQueries(root, context)];
  return {
    plan: {
      root: whole,
      modifies: writes.size > 0,
      parameters,
      reads: [...reads],
      checkedReads: context.checkedReads,
      writes: [...writes],
      definitions: [...new Set([...context.definitions, ...reads, ...writes])],
      isSql: true,
      warnings: [],
    },
    id: () => context.id(),
    warn() {},
    literals,
    runtimeParams,
    structuralParams: new Set(),
    nullTestedParams: context.nullTestedParams,
    prunings: context.prunings,
    parameterTypes,
    unlikeLiterals: context.unlikeLiterals,
    typedLikeAttributes: new Map<number, 'compared' | 'stored'>([
      ...[...context.comparedWithAttributes].map((n) => [n, 'compared'] as const),
      ...[...(context.writesTextToAttribute ? context.textByDefault : [])].map(
        (n) => [n, 'stored'] as const,
      ),
    ]),
    columns: outputs?.map(({ name, value: { type, typmod, origin, collation, declared } }) => ({
      ...(declared && { domain: declared }),
      name,
      type,
      typmod,
      ...(collation?.name && collation.name !== 'default' ? { collation: collation.name } : {}),
      tableOid: 0,
      columnNumber: 0,
      ...origin,
    })),
    named: [...named],
    locksRows: context.locksRows,
    ordersByCtid: context.ordersByCtid,
    fixedSettings: fixedSettingsOf(whole, context),
    sessionCalls: context.sessionCalls,
    routines: [...context.routines],
    procedure: context.procedure,
  };
}

/** The variables of stored code, which are the parameters of its statements. */
export function parameterVariables(context: BindContext): Variables | undefined {
  const { variables } = context.schema;
  return (
    variables &&
    variablesAt(
      variables.names.map(({ path, parameter: number, domain, collation, fieldCollations }) => ({
        path,
        get() {
          const value = bindParameter({ number }, { context });
          return {
            ...value,
            declared: domain,
            collation: implicitCollation(collation, value.type),
            fieldCollations: fieldCollations?.map((each, i) =>
              implicitCollation(each, value.type.fields![i]!.type),
            ),
          };
        },
      })),
      variables.conflict,
    )
  );
}

/** Returns the parameters of a bound statement in the form that the engine takes. */
export function statementParams(
  values: readonly Value[],
  context: SqlSchema['context'],
): Record<string, Value> {
  // The names are not a user's, and V8 adds numbered properties to an ordinary object much faster than to `makeObject()`.
  // The literal has one of them, so that the object starts with room for more.
  const params: Record<string, Value> = { 1: null };
  params[clockParameter] = clockOf(context);
  if (values.length > thresholds.separateParametersMax)
    params[parameterArray] = engineValue(values);
  else for (let i = 0; i < values.length; i++) params[i + 1] = engineValue(values[i]!);
  return params;
}

export interface CompiledExpression {
  /** The row expression, or undefined if only an SQL session can evaluate it. */
  readonly text: string | undefined;
  /** The stored value, if it is a constant. */
  readonly constant: Value | undefined;
  readonly isImmutable: boolean;
  /** Whether two evaluations within one statement can differ. */
  readonly isVolatile: boolean;
  /** The type of the expression as it is written. */
  readonly type: SqlType;
  /** The columns that it reads. */
  readonly columns: readonly string[];
}

/** The purpose of an expression in the definition of a table. */
export type ExpressionUse =
  /** The check of a partition's bounds also routes rows, so like a key it must need no session. */
  | { readonly kind: 'check constraint'; readonly isBound?: boolean | undefined }
  /** Throws if the value of a column violates its domain. */
  | { readonly kind: 'domain' }
  /** The value of a column. */
  | {
      readonly kind: 'DEFAULT expression' | 'column generation expression' | 'transform expression';
      readonly column: ColumnSpec;
    }
  /** A key of an index, which is null for the rows that do not satisfy `predicate`. */
  | { readonly kind: 'index expression'; readonly predicate?: pg.Node | undefined };

/** A key of a GIN index, with the choice of its operator class. See functions/gin.ts in the package `sql`. */
export interface GinKey {
  readonly node: pg.Node;
  readonly classFor: (type: SqlType) => string;
}

/** Compiles a GIN index to a text index, if it has only the lexemes of some attributes, and otherwise to an array index. */
export function compileGinIndex(
  keys: readonly GinKey[],
  predicate: pg.Node | undefined,
  collection: CollectionInfo,
  schema: SqlSchema,
): Pick<SqlIndex, 'fields' | 'textConfig'> {
  const site = indexSite(collection, { ...schema, oidOf: () => 0 });
  const { context } = site;
  context.isRowExpression = true;
  const values = keys.map(({ node }) => resolved(bindExpression(node, site), context));
  const lists = values.map((value, i) => {
    const name = keys[i]!.classFor(value.type);
    return callFunction(
      `${name}:keys`,
      [
        name === 'scalar_ops'
          ? { ...(value.type.enum ? value : ownKey(value, 'equality', context)), type: types.jsonb }
          : value,
      ],
      site,
    );
  });
  const all = typedForm('gin', types._text, lists);
  const whole = predicate
    ? typedForm('where', types._text, [
        mustBe(types.bool, bindExpression(predicate, site), 'WHERE', context),
        all,
      ])
    : all;
  if (whole.dependence !== dependence.immutable)
    throw sqlError('42P17', 'functions in index expression must be marked IMMUTABLE');
  const searched =
    keys.length === 1 && !predicate && values[0]!.type === types.tsvector
      ? searchedTexts(values[0]!.expression)
      : [];
  const paths = searched.map(({ text }) => asAccess(text)!.steps);
  if (new Set(searched.map(({ config }) => config)).size === 1 && !/[.[\]()]/.test(paths.join()))
    return {
      fields: [...new Set(paths.map((steps) => steps.join('.')))],
      textConfig: searched[0]!.config,
    };
  const indexed = unbindRowExpression(whole.expression, 'row');
  if (indexed === undefined)
    throw unsupported(
      'a GIN index on all tags of a time series',
      "Index single tags, as in (tags->>'host').",
    );
  return { fields: [`${encodeRowExpression(indexed)}[*]`] };
}

function indexSite(collection: CollectionInfo, schema: SqlSchema): Site {
  const table = tableOver(collection, variable('row'), sqlNameOf(collection), schema);
  const scope: Scope = new NameScope(undefined, { tables: [table], columns: table.columns });
  const context = new BindContext(schema, binders);
  context.followsFormats = false;
  return { context, scope, nodes: undefined, clause: 'index expression' };
}

/** The field for an index on an expression over the attributes of documents, or undefined if it needs whole documents. */
export function indexedExpression(
  node: pg.Node,
  collection: CollectionInfo,
  schema: SqlSchema,
): string | undefined {
  const site = indexSite(collection, schema);
  const key = ownKey(resolved(bindExpression(node, site), site.context), 'equality', site.context);
  if (key.dependence !== dependence.immutable)
    throw sqlError('42P17', 'functions in index expression must be marked IMMUTABLE');
  const indexed = unbindRowExpression(key.expression, 'row');
  return indexed && encodeRowExpression(indexed);
}

/** A table can have 1,600 columns and as many expressions, so each expression sees only those that it needs. */
function mentionedColumns(tree: unknown, columns: readonly ColumnSpec[]): readonly ColumnSpec[] {
  const found = new Set<ColumnSpec | undefined>();
  walk(tree, (node) => {
    for (const name of namesOf(nodeAs(node, 'ColumnRef')?.fields))
      found.add(findColumn(columns, name));
  });
  return found.has(undefined) ? columns : ([...found] as ColumnSpec[]);
}

/** Compiles an expression over the columns of one row to a row expression, which the store evaluates for every writer. */
export function compileRowExpression(
  node: pg.Node,
  use: ExpressionUse,
  table: { readonly name: string; readonly columns: readonly ColumnSpec[] },
  schema: SqlSchema,
): CompiledExpression {
  const context = new BindContext(schema, binders);
  context.isRowExpression = true;
  const isBound = use.kind === 'check constraint' && use.isBound === true;
  context.followsFormats = use.kind !== 'index expression' && !isBound;
  const read = new Set<string>();
  const isDefault = use.kind === 'DEFAULT expression';
  const columns = mentionedColumns([node, 'predicate' in use && use.predicate], table.columns).map(
    (spec) => ({
      name: columnOfAttribute(spec.name),
      get(): Typed {
        if (isDefault) throw sqlError('0A000', 'cannot use column reference in DEFAULT expression');
        read.add(columnOfAttribute(spec.name));
        // The row is not validated yet.
        return { ...readAttribute(declaredColumn(spec), variable(spec.name)), isNullable: true };
      },
    }),
  );
  const scope: Scope = new NameScope(undefined, {
    tables: [{ name: table.name, columns }],
    columns,
  });
  scope.resolutions = schema.resolutions;
  const site = {
    context,
    scope,
    nodes: isDefault || (/check|domain/.test(use.kind) && !isBound) ? [] : undefined,
    clause: use.kind,
    // A guard keeps large values from being computed into variables.
    guard: literal(true),
  };
  const given = bindExpression(node, site);
  if (site.nodes?.some(({ type }: { type: string }) => type === 'subquery'))
    throw sqlError('0A000', `cannot use subquery in ${use.kind}`);
  let value: Typed;
  let stored: Value | undefined;
  if ('column' in use) {
    const column = declaredColumn(use.column);
    value = assigned(column, given, context, isDefault ? 'default expression' : 'expression');
    const { store, storeRoutine } = column.storage as ColumnStorage;
    stored =
      value.constant === undefined || value.constant === null || !store
        ? value.constant
        : store(value.constant);
    if (storeRoutine !== undefined)
      value = { ...value, expression: immutableCall(storeRoutine, [value.expression]) };
  } else if (use.kind === 'domain') value = inDomain(given, given.declared, site);
  else if (use.kind === 'check constraint') value = mustBe(types.bool, given, 'CHECK', context);
  else {
    // Equality compares the labels of an enum type.
    const isLabel = use.predicate !== undefined && given.type.enum !== undefined;
    value = isLabel ? given : ownKey(resolved(given, context), 'equality', context);
    const test =
      use.predicate && mustBe(types.bool, bindExpression(use.predicate, site), 'WHERE', context);
    if (test !== undefined) {
      const expression = form('where', [test.expression, value.expression]);
      value = { ...value, expression, dependence: Math.max(value.dependence, test.dependence) };
    }
  }
  const isOfSession = (site.nodes?.length ?? 0) > 0 || needsSession(value.expression);
  return {
    text: isOfSession ? undefined : encodeRowExpression(value.expression),
    constant: stored,
    type: given.type,
    isVolatile: isVolatile(site.nodes ?? [], [value]),
    isImmutable: value.dependence === dependence.immutable && !isOfSession,
    columns: [...read],
  };
}
