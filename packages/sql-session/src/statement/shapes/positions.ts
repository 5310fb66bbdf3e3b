// The positions in a syntax tree at which a parameter means the same as a literal.
//
// Anything that this file does not list keeps its literals. That includes select lists, GROUP BY, HAVING, ORDER BY and
// the target of ON CONFLICT, whose expressions are matched with each other or with an index by their text.

import { sqlTree } from '@themisdb/planner';
import type { pg } from '@themisdb/sql';

const { itemsOf, namesOf, nodeAs, nodesAs, walk } = sqlTree;

/**
 * - `stored`: the whole value of a column in INSERT or UPDATE.
 * - `cast`: the operand of a cast, which binds more tightly than a sign.
 * - `operand`: any other.
 */
export type Position = 'stored' | 'cast' | 'operand';

const comparisons = new Set(['=', '<>', '<', '<=', '>', '>=', '~~', '!~~', '~~*', '!~~*', '@>']);
const arithmetic = new Set(['+', '-', '*', '/', '%', '||']);
const functions = new Set(['lower', 'upper']);

/** Returns the literals that can become parameters, by their locations. */
export function replaceableLiterals(statement: pg.Node): ReadonlyMap<number, Position> {
  const finder = new Finder();
  finder.statement(statement);
  // The limit of a subquery can decide how it is joined.
  const { limitCount, limitOffset } = nodeAs(statement, 'SelectStmt') ?? {};
  finder.values([limitCount, limitOffset]);
  return finder.found;
}

class Finder {
  readonly found = new Map<number, Position>();

  statement(node: pg.Node | undefined): void {
    if (node === undefined) return;
    if ('SelectStmt' in node) this.#select(node.SelectStmt);
    else if ('InsertStmt' in node) this.#insert(node.InsertStmt);
    else if ('UpdateStmt' in node) {
      this.#clauses(node.UpdateStmt);
      this.#assignments(node.UpdateStmt.targetList);
    } else if ('DeleteStmt' in node)
      this.#clauses({ ...node.DeleteStmt, fromClause: node.DeleteStmt.usingClause ?? [] });
  }

  values(nodes: readonly (pg.Node | undefined)[] = [], position: Position = 'operand'): void {
    for (const node of nodes) {
      const location = nodeAs(node, 'A_Const')?.location;
      if (location === undefined) this.#within(node);
      else this.found.set(location, position);
    }
  }

  #select(select: pg.SelectStmt): void {
    this.#clauses(select);
    for (const side of [select.larg, select.rarg]) if (side !== undefined) this.#select(side);
  }

  #clauses(clauses: Pick<pg.SelectStmt, 'withClause' | 'fromClause' | 'whereClause'>): void {
    for (const { ctequery } of nodesAs(clauses.withClause?.ctes, 'CommonTableExpr'))
      this.statement(ctequery);
    for (const item of clauses.fromClause ?? []) this.#fromItem(item);
    this.#within(clauses.whereClause);
  }

  #fromItem(item: pg.Node): void {
    if ('RangeSubselect' in item) this.statement(item.RangeSubselect.subquery);
    else if ('JoinExpr' in item) {
      this.#fromItem(item.JoinExpr.larg!);
      this.#fromItem(item.JoinExpr.rarg!);
      this.#within(item.JoinExpr.quals);
    }
  }

  #insert(insert: pg.InsertStmt): void {
    const { cols, selectStmt, onConflictClause } = insert;
    this.#clauses(insert);
    this.statement(selectStmt);
    this.#assignments(onConflictClause?.targetList);
    this.#within(onConflictClause?.whereClause);
    const { valuesLists, sortClause, limitCount, limitOffset, withClause } =
      nodeAs(selectStmt, 'SelectStmt') ?? {};
    // With any of these, a value does not get the type of its column.
    if ((sortClause ?? limitCount ?? limitOffset ?? withClause) !== undefined) return;
    if (nodesAs(cols, 'ResTarget').some(({ indirection }) => indirection !== undefined)) return;
    for (const row of valuesLists ?? []) this.values(itemsOf(row), 'stored');
  }

  #assignments(list: readonly pg.Node[] | undefined): void {
    for (const { val, indirection } of nodesAs(list, 'ResTarget'))
      if (indirection === undefined) this.values([val], 'stored');
  }

  /** Visits the operands of an expression. */
  #within(node: pg.Node | undefined): void {
    if (node === undefined) return;
    if ('A_Expr' in node) this.#operation(node.A_Expr);
    else if ('BoolExpr' in node) for (const each of node.BoolExpr.args!) this.#within(each);
    else if ('SubLink' in node) this.statement(node.SubLink.subselect);
    else if ('A_ArrayExpr' in node) this.values(node.A_ArrayExpr.elements);
    else if ('CoalesceExpr' in node) this.values(node.CoalesceExpr.args);
    else if ('TypeCast' in node) {
      // The grammar allows no parameter in `DATE '2026-01-01'`, whose cast has no location.
      if ((node.TypeCast.location ?? -1) >= 0) this.values([node.TypeCast.arg], 'cast');
    } else if ('FuncCall' in node) {
      if (functions.has(namesOf(node.FuncCall.funcname).join())) this.values(node.FuncCall.args);
    } else if ('CaseExpr' in node) {
      for (const { expr, result } of nodesAs(node.CaseExpr.args, 'CaseWhen'))
        this.values([expr, result]);
      this.values([node.CaseExpr.defresult]);
    }
  }

  #operation({ kind, name, lexpr, rexpr }: pg.A_Expr): void {
    const operator = namesOf(name).join();
    // The parser makes a sign part of its number.
    if (lexpr === undefined) return;
    if (kind === 'AEXPR_OP' && arithmetic.has(operator)) return this.values([lexpr, rexpr]);
    // A condition such as `1 = 0` is decided while planning.
    if (!readsColumn([lexpr, rexpr])) return;
    if (kind === 'AEXPR_IN' || kind === 'AEXPR_BETWEEN' || kind === 'AEXPR_NOT_BETWEEN') {
      // The left operand can be converted to another type for each item.
      this.#within(lexpr);
      for (const item of itemsOf(rexpr)) this.#compared(lexpr, item);
    } else if (kind !== 'AEXPR_NULLIF' && comparisons.has(operator)) {
      this.#compared(lexpr, rexpr!);
      this.#compared(rexpr!, lexpr);
    }
  }

  #compared(other: pg.Node, node: pg.Node): void {
    this.values('RowExpr' in node && 'RowExpr' in other ? node.RowExpr.args : [node]);
  }
}

function readsColumn(tree: unknown): boolean {
  let found = false;
  walk(tree, (node) => {
    found ||= 'ColumnRef' in node;
    return !found;
  });
  return found;
}
