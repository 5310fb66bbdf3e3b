import { sqlTree } from '@themisdb/planner';
import { qualifiedName, quoteIdentifier, types, type pg } from '@themisdb/sql';
import { ExpressionPrinter, Unprintable } from './expression-printer.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

const step = 8;
const joinWords: Readonly<Partial<Record<pg.JoinType, string>>> = {
  JOIN_LEFT: 'LEFT JOIN',
  JOIN_RIGHT: 'RIGHT JOIN',
  JOIN_FULL: 'FULL JOIN',
};

function listOf(names: readonly pg.Node[] | undefined): string {
  return names === undefined ? '' : `(${namesOf(names).map(quoteIdentifier).join(', ')})`;
}

/** Prints the query of a view with PostgreSQL's layout. */
export class QueryPrinter extends ExpressionPrinter {
  /** The aliases of the enclosing queries and of the present one. */
  #aliases: string[] = [];
  #withQueries: string[] = [];

  protected subquery(node: pg.Node): string {
    return this.query(nodeAs(node, 'SelectStmt')!);
  }

  /** @param names Replace the names of the results. */
  query(select: pg.SelectStmt, names?: readonly string[], isOperand: boolean = false): string {
    const {
      withClause,
      valuesLists,
      windowClause,
      lockingClause,
      groupDistinct,
      limitOption,
      larg,
    } = select;
    if (
      (valuesLists ?? windowClause ?? lockingClause ?? groupDistinct) !== undefined ||
      limitOption === 'LIMIT_OPTION_WITH_TIES'
    )
      throw new Unprintable();
    const outer: [string[], string[]] = [[...this.#aliases], [...this.#withQueries]];
    const text =
      (withClause ? this.#with(withClause) : '') +
      (larg
        ? this.#setOperation(select, names)
        : this.indented(step, () => this.#select(select, names, isOperand)));
    [this.#aliases, this.#withQueries] = outer;
    return text;
  }

  #with({ ctes, recursive }: pg.WithClause): string {
    const list = (): string =>
      nodesAs(ctes, 'CommonTableExpr')
        .map(
          ({ ctename, aliascolnames, ctequery, ctematerialized, search_clause, cycle_clause }) => {
            if ((search_clause ?? cycle_clause) !== undefined) throw new Unprintable();
            this.#withQueries.push(ctename!);
            const words = {
              CTEMaterializeDefault: '',
              CTEMaterializeAlways: 'MATERIALIZED ',
              CTEMaterializeNever: 'NOT MATERIALIZED ',
            }[ctematerialized!];
            return `${quoteIdentifier(ctename!)}${listOf(aliascolnames)} AS ${words}(${this.newline()}${this.subquery(ctequery!)}${this.newline()})`;
          },
        )
        .join(', ');
    return ` WITH ${recursive === true ? 'RECURSIVE ' : ''}${this.indented(step, list)}${this.newline()}`;
  }

  #setOperation(select: pg.SelectStmt, names: readonly string[] | undefined): string {
    const { op, all, larg, rarg } = select;
    const isPlain = (each: pg.SelectStmt): boolean =>
      (each.sortClause ?? each.limitCount ?? each.limitOffset) === undefined;
    const isChain = larg!.larg === undefined || (larg!.op === op && larg!.all === all);
    if (
      ![select, larg!, rarg!].every(isPlain) ||
      !isChain ||
      (rarg!.larg ?? larg!.withClause ?? rarg!.withClause) !== undefined
    )
      throw new Unprintable();
    return [
      this.query(larg!, names, true),
      op!.slice(6) + (all === true ? ' ALL' : ''),
      this.query(rarg!, names, true),
    ].join(this.newline());
  }

  #select(select: pg.SelectStmt, names: readonly string[] | undefined, isOperand: boolean): string {
    const {
      distinctClause,
      fromClause,
      whereClause,
      groupClause,
      havingClause,
      sortClause,
      limitOffset,
      limitCount,
    } = select;
    const from = fromClause?.map((item) => this.#item(item)).join(`,${this.newline(-4)}`);
    const targets = nodesAs(select.targetList, 'ResTarget').map(({ name, val }) => ({
      value: val!,
      name: name ?? sqlTree.columnNameOf(val!) ?? '?column?',
    }));
    const keyOf = (node: pg.Node, prefersInput: boolean = false): string => {
      const { fields = [], location } = nodeAs(node, 'ColumnRef') ?? {};
      const isLabel =
        fields.length === 1 && !(prefersInput && this.context.tableOf(location) !== undefined);
      const target = isLabel
        ? targets.find(({ name }) => name === namesOf(fields)[0])
        : targets[(nodeAs(node, 'A_Const')?.ival?.ival ?? 0) - 1];
      return this.key(target?.value ?? node);
    };
    const results = targets.map(({ value, name: own }, i) => {
      // The other operand of a set operation determines the type of a literal.
      const isText = names !== undefined && this.context.resultTypes[i] === types.text;
      if (isOperand && !isText && 'A_Const' in value && this.typeOf(value) === types.unknown)
        throw new Unprintable();
      const name = names?.[i] ?? own;
      const text =
        this.print(value) +
        ((
          'ColumnRef' in value
            ? sqlTree.columnNameOf(value) === name
            : own === '?column?' && name === own && (this.level > step || names === undefined)
        )
          ? ''
          : ` AS ${quoteIdentifier(name)}`);
      return (text.startsWith('\n') ? '' : i === 0 ? ' ' : this.newline(-4)) + text;
    });
    const keys = distinctClause
      ?.filter((each) => Object.keys(each).length > 0)
      .map((each) => keyOf(each));
    const count = (node: pg.Node | undefined): string | undefined =>
      node &&
      (nodeAs(node, 'A_Const')?.isnull
        ? undefined
        : this.print(node, nodeAs(node, 'A_Const')?.sval && types.int8));
    const clauses = [
      ['   FROM', from],
      ['  WHERE', whereClause && this.print(whereClause)],
      ['  GROUP BY', groupClause?.map((each) => keyOf(each, true)).join(', ')],
      [' HAVING', havingClause && this.print(havingClause)],
      ['  ORDER BY', sortClause && this.order(sortClause, keyOf)],
      [' OFFSET', count(limitOffset)],
      [' LIMIT', count(limitCount)],
    ].flatMap(([words, text]) => (text === undefined ? [] : `${words} ${text}`));
    const distinct =
      keys === undefined
        ? ''
        : keys.length === 0
          ? ' DISTINCT'
          : ` DISTINCT ON (${keys.join(', ')})`;
    return [` SELECT${distinct}${results.join(',')}`, ...clauses].join(this.newline(-step));
  }

  #alias(alias: pg.Alias | undefined, name: string = alias!.aliasname!): string {
    // A qualified column of the outer query would mean the inner table.
    if (this.#aliases.includes(alias?.aliasname ?? name)) throw new Unprintable();
    this.#aliases.push(alias?.aliasname ?? name);
    return alias === undefined
      ? ''
      : ` ${quoteIdentifier(alias.aliasname!)}${listOf(alias.colnames)}`;
  }

  #item(item: pg.Node): string {
    if ('RangeVar' in item) {
      const { schemaname, relname, alias } = item.RangeVar;
      const name = this.#withQueries.includes(relname!)
        ? qualifiedName(relname!, schemaname)
        : this.context.relationName(item.RangeVar);
      return name + this.#alias(alias, relname);
    }
    if ('RangeSubselect' in item) {
      const { lateral, subquery, alias } = item.RangeSubselect;
      if (alias === undefined) throw new Unprintable();
      return `${lateral === true ? 'LATERAL ' : ''}(${this.subquery(subquery!)})${this.#alias(alias)}`;
    }
    const join = nodeAs(item, 'JoinExpr');
    if (join === undefined || (join.isNatural ?? join.alias ?? join.join_using_alias) !== undefined)
      throw new Unprintable();
    const { jointype, larg, rarg, quals, usingClause } = join;
    const { isPretty } = this.context;
    const wrapped = (text: string, isNeeded: boolean): string => (isNeeded ? `(${text})` : text);
    const [left, right] = [
      this.#item(larg!),
      wrapped(this.#item(rarg!), isPretty && 'JoinExpr' in rarg!),
    ];
    const condition = quals
      ? ` ON ${wrapped(this.print(quals), !isPretty)}`
      : usingClause
        ? ` USING ${listOf(usingClause)}`
        : '';
    return wrapped(
      `${left}${this.newline(-3)}${joinWords[jointype!] ?? (condition ? 'JOIN' : 'CROSS JOIN')} ${right}${condition}`,
      !isPretty,
    );
  }
}
