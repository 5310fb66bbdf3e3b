import { isThemisError, suggest, ThemisError, type TextPosition, type Value } from '@themisdb/base';
import { positionAt, type CollectionRef, type Span } from '@themisdb/aql';
import type { Expression, FunctionCall } from '@themisdb/expression';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import {
  shownNameOf,
  type Catalog,
  type CollectionInfo,
  type GraphInfo,
  collectionNamesOf,
  findNamed,
  isListed,
  mustHoldEntities,
  sqlSchemaOf,
} from '@themisdb/catalog';
import { isSmall } from '@themisdb/expression';
import type { Pipeline, PlanWarning } from '../plan/node.ts';
import { Names } from './scope.ts';
import { entityType, StaticTypes, type StaticType } from '../plan/static-types.ts';
import type { Loop } from '../plan/search/search-term.ts';
import { ExternalValues } from './external-values.ts';

export interface BindInput {
  readonly text: string;
  readonly namespace: string;
  readonly catalog: Catalog;
  readonly params: Readonly<Record<string, Value>>;
  readonly host?: Host;
  /** Binds the query of an SQL view, whose rows become objects. */
  readonly bindView?:
    ((view: CollectionInfo, context: BindContext, span: Span) => Pipeline) | undefined;
  /** Binds a call that stands for a comparison of SQL. Returns undefined for any other. */
  readonly bindComparison?:
    | ((
        call: FunctionCall,
        bind: (operand: Expression) => Expression,
        context: BindContext,
      ) => Expression | undefined)
    | undefined;
  /** Binds the call of an SQL function, if there is one, to an expression or to a subquery. */
  readonly bindRoutine?:
    | ((
        name: string,
        args: () => Expression[],
        context: BindContext,
      ) =>
        | { readonly value: Expression }
        | { readonly body: Pipeline; readonly isSet: boolean }
        | undefined)
    | undefined;
}

/** The SQL statement into whose plan a query is bound. */
export interface Host {
  id(): number;
  variable(hint?: string): string;
  readonly literals: Map<string, Value>;
  /** Returns the expression that computes a bind parameter. */
  parameter(key: string): Expression;
  /** If false, `params` is empty, because the statement computes the values. */
  readonly knowsParams: boolean;
}

const subqueriesMax = 1_000;
const embeddingsMax = 100;

/** The state shared while binding one query. */
export class BindContext {
  readonly input: BindInput;
  readonly names: Pick<Names, 'declare' | 'temporary'>;
  readonly reads: Map<string, CollectionInfo> = new Map();
  /** See `Plan`. */
  readonly definitions: Set<CollectionInfo> = new Set();
  readonly writes: Map<string, CollectionInfo> = new Map();
  readonly warnings: PlanWarning[] = [];
  /** The FOR loops over collections, keyed by loop variable. */
  readonly loops: Map<string, Loop> = new Map();
  /** The variables that hold a row of a relational collection. */
  readonly tables: Map<string, CollectionInfo> = new Map();
  readonly types: StaticTypes = new StaticTypes((type, span) =>
    this.#describeAmbiguous(type, span),
  );
  readonly external: ExternalValues = new ExternalValues(
    this.types,
    () =>
      (this.#hasSqlColumns ??= this.input.catalog
        .collections(this.input.namespace)
        .some(({ columns }) => columns?.some(({ sql }) => sql !== undefined))),
  );
  #hasSqlColumns: boolean | undefined;
  /**
   * The bind parameters whose values are read at run time. The other parameters are called structural:
   * their values are embedded in the plan, so the plan can be reused only with the same values.
   */
  readonly runtimeParams: Set<string> = new Set();
  readonly structuralParams: Set<string> = new Set();
  /** Long literals, which the plan references like parameters. */
  readonly literals: Map<string, Value>;
  /** LET variables that depend only on parameters and other constants, not on rows. */
  readonly constants: Map<string, Expression> = new Map();
  /** The options of a write that has `commitEvery`. */
  commitEverySpan: Span | undefined;
  #nextId = 1;
  #subqueries = 0;
  #anyEntity: { readonly type: StaticType } | undefined;
  #embeddings = 0;

  constructor(input: BindInput) {
    const { host } = (this.input = input);
    this.names = host
      ? { declare: (name) => host.variable(name), temporary: () => host.variable() }
      : new Names();
    this.literals = host?.literals ?? new Map<string, Value>();
  }

  id(): number {
    return this.input.host?.id() ?? this.#nextId++;
  }

  position(span: Span): TextPosition {
    return positionAt(this.input.text, span.start);
  }

  error(
    code: ErrorCode,
    span: Span,
    message: string,
    details?: Readonly<Record<string, unknown>>,
  ): ThemisError {
    return themisError(code, {
      message,
      position: this.position(span),
      ...(details === undefined ? {} : { details }),
    });
  }

  notImplemented(span: Span, what: string): ThemisError {
    return this.error('NOT_IMPLEMENTED', span, `${what} is not supported by this version.`, {
      clause: what,
    });
  }

  /** Adds line and column to an error from the expression compiler, which only knows spans. */
  positioned(error: unknown, span?: Span): unknown {
    if (!isThemisError(error) || error.position !== undefined) return error;
    const site = (error.details['span'] as Span | undefined) ?? span;
    if (site === undefined) return error;
    const { span: _, ...details } = error.details;
    return new ThemisError({
      ...error,
      message: error.message,
      details,
      position: this.position(site),
    });
  }

  warn(code: string, message: string): void {
    this.warnings.push({ code, message });
  }

  #describeAmbiguous(type: string, { start, end }: Span): string {
    const operand = this.input.text.slice(start, Math.min(end, start + 80));
    const [column, advice] =
      type === 'maybe-decimal'
        ? ['decimal', 'Wrap each value in TO_DECIMAL() for exact results, or in TO_NUMBER()']
        : ['timestamp', 'Wrap the other operand in UTC_TIMESTAMP()'];
    return `${operand} may come from a ${column} column, but its type cannot be determined. ${advice}.`;
  }

  /** The type of an entity whose collection is not known until the query runs. */
  anyEntityType(): StaticType {
    const { catalog, namespace } = this.input;
    this.#anyEntity ??= {
      type: entityType(
        catalog
          .collections(namespace)
          .filter(
            ({ type, model, columns }) => columns ?? (type !== 'edge' && model !== 'timeseries'),
          ),
      ),
    };
    return this.#anyEntity.type;
  }

  /** The value of a parameter, by its key (`@name` for `@@name`). */
  param(key: string, span: Span, use: 'runtime' | 'structural'): Value {
    if (this.input.host?.knowsParams === false) {
      // The binder looks at run-time parameters only to choose special cases, and a number has none.
      if (use === 'runtime') return 1;
      throw this.notImplemented(span, `A variable value for @${key} in this place`);
    }
    const value = Object.hasOwn(this.input.params, key) ? this.input.params[key] : undefined;
    if (value === undefined) {
      const near = suggest(key, Object.keys(this.input.params));
      const hint = near === undefined ? '' : ` Did you mean @${near}?`;
      throw this.error(
        'AQL_BIND_MISSING',
        span,
        `No value was given for bind parameter @${key}.${hint}`,
        { parameter: key, ...(near === undefined ? {} : { suggestion: near }) },
      );
    }
    (use === 'runtime' ? this.runtimeParams : this.structuralParams).add(key);
    return value;
  }

  /** Enforces the subquery limit, because planning time is quadratic in the number of subqueries. */
  noteSubquery(span: Span): void {
    if (++this.#subqueries <= subqueriesMax) return;
    throw this.error(
      'AQL_TOO_DEEP',
      span,
      `The query has more than the ${subqueriesMax} subqueries allowed.`,
      { subqueriesMax },
    );
  }

  /**
   * Whether a parameter's value may be copied into the plan. The embedded values are limited in size, to
   * keep plans small.
   */
  mayEmbed(value: Value): boolean {
    if (this.input.host?.knowsParams === false) return false;
    return ++this.#embeddings <= embeddingsMax && isSmall(value);
  }

  /** Registers a long literal and returns its parameter name in the plan. */
  literal(value: Value): string {
    const name = `#${this.literals.size + 1}`;
    this.literals.set(name, value);
    return `@${name}`;
  }

  collectionName(ref: CollectionRef): string {
    if (ref.type === 'CollectionName') {
      const { schema, name } = ref;
      return schema === undefined
        ? this.storedName(name)
        : (this.findTable(schema, name) ?? `${schema}.${name}`);
    }
    const value = this.param(ref.key, ref.span, 'structural');
    if (typeof value === 'string') return this.storedName(value);
    throw this.error(
      'AQL_BIND_TYPE',
      ref.span,
      `Bind parameter @${ref.key} must be the name of a collection (a string).`,
      { parameter: ref.key },
    );
  }

  /** Translates a name of SQL, such as `order items`, to that of its collection. */
  storedName(shown: string): string {
    return findNamed(shown, (each) => this.findCollection(each))?.name ?? shown;
  }

  /** Returns the name of the collection for a table in a schema of SQL, such as `shop.orders`. */
  findTable(schema: string, table: string): string | undefined {
    return collectionNamesOf(table, schema).find((name) => {
      const found = this.findCollection(name);
      return found !== undefined && sqlSchemaOf(found) === schema;
    });
  }

  findCollection(name: string): CollectionInfo | undefined {
    return this.input.catalog.find(this.input.namespace, name);
  }

  mustCollection(name: string, span: Span): CollectionInfo {
    const found = this.findCollection(this.storedName(name));
    if (found?.sql?.view?.isUnpopulated === true)
      throw this.notImplemented(span, `Reading the materialized view ${name} before its REFRESH`);
    if (found?.sql?.isRefreshing === true)
      throw this.notImplemented(span, `Reading the materialized view ${name} during its REFRESH`);
    try {
      if (found !== undefined) return mustHoldEntities(found);
    } catch (error) {
      throw this.positioned(error, span);
    }
    const near = suggest(name, this.collectionNames());
    const hint = near === undefined ? '' : ` Did you mean ${near}?`;
    throw this.error(
      'COLLECTION_NOT_FOUND',
      span,
      `There is no collection ${name} in namespace ${this.input.namespace}.${hint}`,
      { collection: name, ...(near === undefined ? {} : { suggestion: near }) },
    );
  }

  bindView(view: CollectionInfo, span: Span): Pipeline {
    if (this.input.bindView === undefined)
      throw this.notImplemented(span, `Reading the view ${shownNameOf(view)} in this place`);
    this.noteSubquery(span);
    try {
      return this.input.bindView(view, this, span);
    } catch (error) {
      throw this.positioned(error, span);
    }
  }

  mustGraph(name: string, span: Span): GraphInfo {
    const { catalog, namespace } = this.input;
    const found = catalog.findGraph(namespace, name);
    if (found !== undefined) return found;
    const names = catalog.graphs(namespace).map((graph) => graph.name);
    const near = suggest(name, names);
    const hint = near === undefined ? '' : ` Did you mean ${near}?`;
    throw this.error(
      'GRAPH_NOT_FOUND',
      span,
      `There is no graph ${name} in namespace ${namespace}.${hint}`,
      { graph: name, ...(near === undefined ? {} : { suggestion: near }) },
    );
  }

  collectionNames(): string[] {
    return this.input.catalog.collections(this.input.namespace).filter(isListed).map(shownNameOf);
  }

  noteRead(collection: CollectionInfo, span: Span): void {
    if (this.writes.has(collection.name)) throw this.#accessAfterModification(collection, span);
    this.reads.set(collection.name, collection);
  }

  /** Records a write. A query may modify each collection in at most one clause. */
  noteWrite(collection: CollectionInfo, span: Span): void {
    if (this.writes.has(collection.name)) throw this.#accessAfterModification(collection, span);
    this.writes.set(collection.name, collection);
  }

  #accessAfterModification(collection: CollectionInfo, span: Span): ThemisError {
    return this.error(
      'AQL_ACCESS_AFTER_MODIFICATION',
      span,
      `The query uses collection ${shownNameOf(collection)} after having modified it: split the query.`,
      { collection: collection.name },
    );
  }
}
