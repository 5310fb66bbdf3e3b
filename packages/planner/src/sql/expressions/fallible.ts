// Tells from its syntax whether an expression can raise an error for some rows and not for others.
import type { pg } from '@themisdb/sql';
import { namesOf, nodeAs, typeOfNode, walk, type NodeType } from '../tree.ts';

/** Tests the parts of a column's name. */
type ColumnTest = (parts: readonly string[]) => boolean;

const anyColumn: ColumnTest = () => true;

const comparisons = ['=', '<>', '<', '<=', '>', '>=', 'BETWEEN', 'NOT BETWEEN'];

const plainNodes = new Set<NodeType>([
  'ColumnRef',
  'BoolExpr',
  'BooleanTest',
  'NullTest',
  'List',
  'ResTarget',
  'JoinExpr',
  'RangeSubselect',
]);
const plainClauses = ['targetList', 'fromClause', 'whereClause', 'limitCount', 'limitOption', 'op'];

/**
 * Whether nothing that contains a column can raise an error.
 *
 * @param counts Selects the columns that matter.
 * @param isSafe Accepts further nodes, whose operands are still tested.
 */
export function onlyComparesColumns(
  tree: pg.Node,
  counts: ColumnTest = anyColumn,
  isSafe?: (node: pg.Node) => boolean,
): boolean {
  let result = true;
  walk(tree, (node) => {
    if (!result || neverFails(node) || isSafe?.(node) === true) return result;
    result = !hasColumn(node, counts);
    return false;
  });
  return result;
}

/** Considers only the node itself, and not its operands. */
function neverFails(node: pg.Node): boolean {
  if ('A_Expr' in node) return comparisons.includes(namesOf(node.A_Expr.name).at(-1)!);
  if ('SubLink' in node) {
    // IN has no operator.
    const { subLinkType, operName } = node.SubLink;
    const isComparison = namesOf(operName).every((name) => comparisons.includes(name));
    return subLinkType === 'EXISTS_SUBLINK' || (subLinkType === 'ANY_SUBLINK' && isComparison);
  }
  if ('SelectStmt' in node)
    return (
      Object.keys(node.SelectStmt).every((clause) => plainClauses.includes(clause)) &&
      !hasColumn(node.SelectStmt.limitCount)
    );
  return plainNodes.has(typeOfNode(node));
}

function hasColumn(tree: pg.Node | undefined, counts: ColumnTest = anyColumn): boolean {
  let found = false;
  walk(tree, (node) => {
    const column = nodeAs(node, 'ColumnRef');
    found ||= column !== undefined && counts(namesOf(column.fields));
    return !found;
  });
  return found;
}
