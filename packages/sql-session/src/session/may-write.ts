/** Tells from its syntax tree whether a request should run where writes run, before the statement is prepared. */
import { CatalogIndex, type Catalog } from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import type { ParsedStatement, pg } from '@themisdb/sql';

const readingStatements = /^(Select|Explain|VariableShow|VariableSet|Transaction)Stmt$/;

const volatileRoutines = new CatalogIndex(({ sql }) =>
  sql?.routine?.volatility === 'volatile' ? [sql.routine.name] : undefined,
);

interface Facts {
  /** Whether the tree locks rows, or contains a statement other than `readingStatements`. */
  readonly writes: boolean;
  readonly functions: readonly string[];
}

/** The statement cache keeps the trees, so a repeated statement is not searched again. */
const known = new WeakMap<pg.Node, Facts>();

function factsOf(tree: pg.Node): Facts {
  let facts = known.get(tree);
  if (facts !== undefined) return facts;
  let writes = false;
  const functions = new Set<string>();
  sqlTree.walk(tree, (node) => {
    const type = Object.keys(node)[0]!;
    if ('FuncCall' in node) functions.add(sqlTree.namesOf(node.FuncCall.funcname).at(-1)!);
    else if ('LockingClause' in node) writes = true;
    else if (type.endsWith('Stmt') && !readingStatements.test(type)) writes = true;
    return !writes;
  });
  facts = { writes, functions: [...functions] };
  known.set(tree, facts);
  return facts;
}

/**
 * Whether a statement writes, or names a stored function that may. This only chooses a node: a function that a view calls is not
 * seen, and its writes are sent on from the node that runs the query.
 */
export function mayWrite({ tree }: ParsedStatement, catalog: Catalog, namespace: string): boolean {
  const { writes, functions } = factsOf(tree);
  return writes || functions.some((name) => catalog.has(namespace, volatileRoutines, name));
}
