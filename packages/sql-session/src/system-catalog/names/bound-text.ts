import { qualifiedName, quoteIdentifier, untyped, type pg, type SqlType } from '@themisdb/sql';
import { isThemisError } from '@themisdb/base';
import { bindStatement, sqlTree, type BoundStatement, type SqlSchema } from '@themisdb/planner';
import { expressionPrefix, shapeOf, type QualifiedName } from './stored-text.ts';
import { QueryPrinter } from '../../deparse/query-printer.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { Unprintable } from '../../deparse/expression-printer.ts';

/** A stored query, bound for the session that shows it. */
export class BoundText {
  readonly select: pg.SelectStmt;
  readonly statement: BoundStatement;
  /** The columns that it names, by their locations. */
  readonly columns: Map<
    number | undefined,
    { readonly name: string; readonly alias: string | undefined }
  > = new Map();
  /** The types of its literals. */
  readonly literalTypes: Set<SqlType> = new Set();
  readonly #catalog: SessionCatalog;
  readonly #schema: SqlSchema;
  readonly #types = new Map<pg.Node, sqlTree.ModifiedType>();

  /** Returns undefined for an expression in AQL, and for a query on tables that the user may not see. */
  static of(text: string, catalog: SessionCatalog): BoundText | undefined {
    return unlessInvalid(() => new BoundText(text, catalog));
  }

  /** Binds a list of expressions over the columns of a table. */
  static ofExpressions(
    text: string,
    table: QualifiedName | undefined,
    catalog: SessionCatalog,
  ): BoundText | undefined {
    const relation = table && catalog.relations.named(table);
    if (relation !== undefined && 'kind' in relation && relation.kind === 'd')
      return BoundText.of(
        `${expressionPrefix}${text} FROM (SELECT NULL::${relation.columns[0]!.type.displayName} AS value) AS domain`,
        catalog,
      );
    return BoundText.of(
      expressionPrefix + text + (table ? ` FROM ${qualifiedName(table.name, table.schema)}` : ''),
      catalog,
    );
  }

  private constructor(text: string, catalog: SessionCatalog) {
    this.#catalog = catalog;
    this.#schema = catalog.bindingSchema;
    const tree = this.#schema.parse(text);
    if (!('SelectStmt' in tree)) throw new Unprintable();
    this.select = tree.SelectStmt;
    this.statement = bindStatement(
      tree,
      {
        ...this.#schema,
        onLiteral: (type) => void this.literalTypes.add(type),
        onExpression: (node, type) => void this.#types.set(node, type),
        onColumn: ({ table, column }, location) =>
          void this.columns.set(location, { name: column.name, alias: table?.name }),
      },
      [],
    );
    // The binder does not descend into an expression that GROUP BY repeats.
    sqlTree.walk(tree, (node) => {
      const {
        groupClause = [],
        targetList,
        havingClause,
        sortClause,
      } = sqlTree.nodeAs(node, 'SelectStmt') ?? {};
      for (const key of groupClause.filter((each) => !('A_Const' in each)))
        sqlTree.walk([targetList, havingClause, sortClause], (use) => {
          if (shapeOf(use) === shapeOf(key)) this.#copyFacts(key, use);
          return !('SubLink' in use);
        });
    });
  }

  get expressions(): pg.Node[] {
    return sqlTree.nodesAs(this.select.targetList, 'ResTarget').map(({ val }) => val!);
  }

  #copyFacts(from: pg.Node, to: pg.Node): void {
    const sources: pg.Node[] = [];
    sqlTree.walk(from, (node) => void sources.push(node));
    sqlTree.walk(to, (node) => {
      const source = sources.shift()!;
      const [type, column] = [
        this.#types.get(source),
        this.columns.get(sqlTree.locationOf(source)),
      ];
      if (type !== undefined) this.#types.set(node, type);
      if (column !== undefined) this.columns.set(sqlTree.locationOf(node), column);
    });
  }

  /** Prints the whole query with the given names of its results, or else only its expressions. */
  print(
    isPretty: boolean,
    names?: readonly string[],
    isQualified: boolean = names !== undefined,
  ): string | undefined {
    // Explicit casts would change the meaning of an attribute.
    if ([...this.#types.values()].some(({ type }) => type === untyped)) return undefined;
    // The printer knows only the base type of a domain, and no functions of users.
    if (this.statement.plan.definitions!.some(({ sql }) => sql?.type ?? sql?.routine))
      return undefined;
    const catalog = this.#catalog;
    // Within a subquery, an unqualified name could come to mean another column.
    const inSubqueries: number[] = [];
    sqlTree.walk(
      this.select.targetList,
      (node) => void ('SubLink' in node && shapeOf(node.SubLink.subselect, inSubqueries)),
    );
    const printer = new QueryPrinter({
      schema: this.#schema,
      isPretty,
      resultTypes: this.statement.columns!.map(({ type }) => type),
      typeOf: (node) => this.#types.get(node),
      tableOf: (location) =>
        isQualified || inSubqueries.includes(location!)
          ? this.columns.get(location)?.alias
          : undefined,
      typeName: (type, typmod) => catalog.shownType(type, typmod),
      functionName: (name) => catalog.extensionPrefix(`${name}(`) + quoteIdentifier(name),
      relationName: ({ schemaname, relname }) =>
        catalog.nameOf(
          'regclass',
          catalog.oidOf('regclass', qualifiedName(relname!, schemaname)) ?? 0,
        ) ?? qualifiedName(relname!, schemaname),
    });
    const text = unlessInvalid(() =>
      names
        ? printer.query(this.select, names)
        : this.expressions.map((node) => printer.print(node)).join(', '),
    );
    // CASE begins on a new line.
    return text?.replace(/('[^']*'|"[^"]*")| (?=\n)/g, '$1');
  }
}

export function unlessInvalid<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (isThemisError(error) || error instanceof Unprintable) return undefined;
    throw error;
  }
}
