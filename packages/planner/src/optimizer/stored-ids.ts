// The id of a row begins with the name of its collection, as in `shop-items/1`, but users may write the name of SQL, as in
// `shop.items/1`. Whatever a query compares with an `_id`, `_from` or `_to` is therefore translated first.

import { objectFrom } from '@themisdb/base';
import { sqlNameOf, sqlSchemaOf, withEscapedName, type Catalog } from '@themisdb/catalog';
import {
  foldConstants,
  form,
  hasArguments,
  isCallOf,
  mapOperands,
  valueToExpression,
  noSpan,
} from '@themisdb/expression';
import { formatTableName } from '@themisdb/protocol';
import { builtIn } from '@themisdb/sql';
import { asAccess } from '../plan/attribute-access.ts';
import type { Expression } from '../plan/expression.ts';
import type { Pipeline, PlanNode } from '../plan/node.ts';
import { mapExpressions } from '../plan/rewrite.ts';
import { eachNode } from '../plan/strategy.ts';
import { variablesOf } from '../plan/variables.ts';
import { mapNested } from './rule.ts';

type Pair = readonly [Expression, Expression];

const idAttributes = ['_id', '_from', '_to'];
const operators = /^([=!]=|(NOT )?(IN|LIKE))$/;
const functions = /^(STARTS_WITH|LIKE|IS_SAME_COLLECTION|POSITION|CONTAINS_ARRAY|MATCHES)$/;
const patternTests = [
  builtIn('~~(text, text)'),
  builtIn('!~~(text, text)'),
  builtIn('starts_with(text, text)'),
];

/** Leaves the plan as it is unless the namespace has a table whose collection has another name. */
export function withStoredIds(root: Pipeline, catalog: Catalog, namespace: string): Pipeline {
  return catalog.has(namespace, withEscapedName)
    ? new IdComparisons(root, catalog, namespace).rewrite(root)
    : root;
}

class IdComparisons {
  /** The variables that hold stored rows, each with those of its ids that can have an escaped name. */
  readonly #rows = new Map<string, readonly string[]>();
  readonly #catalog: Catalog;
  readonly #namespace: string;
  #tables: Expression | undefined;

  constructor(root: Pipeline, catalog: Catalog, namespace: string) {
    this.#catalog = catalog;
    this.#namespace = namespace;
    for (const node of eachNode(root)) {
      if (node.type === 'scan')
        this.#rows.set(node.variable, [
          ...(withEscapedName.keysOf(node.collection).length > 0 ? ['_id'] : []),
          ...(node.collection.type === 'edge' ? ['_from', '_to'] : []),
        ]);
      if (node.type !== 'traversal' && node.type !== 'path-search') continue;
      if (node.vertex !== undefined) this.#rows.set(node.vertex, ['_id']);
      if (node.edge !== undefined) this.#rows.set(node.edge, idAttributes);
    }
  }

  rewrite(pipeline: Pipeline): Pipeline {
    return mapNested(pipeline, (nested) => this.rewrite(nested)).map((node) => this.#node(node));
  }

  #node(node: PlanNode): PlanNode {
    const mapped = mapExpressions(node, this.#expression);
    if (mapped.type !== 'derived') return mapped;
    const keys = mapped.keys?.map((key) => {
      const [inner, outer] = this.#translated([key.inner, key.outer]);
      return { inner, outer };
    });
    return { ...mapped, keys };
  }

  readonly #expression = (given: Expression): Expression => {
    const node = mapOperands(given, this.#expression);
    if (node.type === 'Binary' || node.type === 'ArrayComparison') {
      if (!operators.test(node.operator)) return node;
      const [left, right] = this.#translated([node.left, node.right]);
      return { ...node, left, right };
    }
    const compares =
      node.type === 'FunctionCall'
        ? functions.test(node.name)
        : isCallOf(node, '=', '<>', 'distinct', 'in', ...patternTests);
    if (!compares || !hasArguments(node)) return node;
    const [first, second, ...rest] = node.arguments;
    const takesRows = node.type === 'FunctionCall' && /^(IS_SAME|MATCHES)/.test(node.name);
    return { ...node, arguments: [...this.#translated([first!, second!], takesRows), ...rest] };
  };

  #translated(pair: Pair, takesRows = false): Pair {
    const [a, b] = pair.map((each) => this.#kindOf(each, takesRows));
    if (a === 'stored id' && b !== 'stored id') return [pair[0], this.#stored(pair[1])];
    if (b === 'stored id' && a !== 'stored id') return [this.#stored(pair[0]), pair[1]];
    // A stored attribute would lose its index.
    if ((a !== 'id' && b !== 'id') || a?.startsWith('stored') || b?.startsWith('stored'))
      return pair;
    return [this.#stored(pair[0]), this.#stored(pair[1])];
  }

  /** An `id` belongs to an object of unknown origin, so it may have either name. */
  #kindOf(node: Expression, takesRows: boolean): 'stored id' | 'stored' | 'id' | undefined {
    if (node.type === 'FunctionCall' && node.name === 'PARSE_COLLECTION')
      return this.#kindOf(node.arguments[0]!, true);
    if (node.type === 'Array' || node.type === 'Expansion') {
      const parts = node.type === 'Array' ? node.elements : [node.body];
      return parts.some((each) => this.#kindOf(each, false)?.endsWith('id')) ? 'id' : undefined;
    }
    const { variable = '', steps = [] } = asAccess(node) ?? {};
    const ids = this.#rows.get(variable);
    if (ids === undefined)
      return node.type === 'Member' && idAttributes.includes(node.name) ? 'id' : undefined;
    const isId = steps.length === 0 ? takesRows && ids.length > 0 : ids.includes(steps.join('.'));
    return isId ? 'stored id' : 'stored';
  }

  #stored(value: Expression): Expression {
    // The `_id` of a row is always in the stored form.
    const access = asAccess(value);
    if (access?.steps.join() === '_id' && this.#rows.has(access.variable)) return value;
    this.#tables ??= collectionsByTable(this.#catalog, this.#namespace);
    const stored = form('stored id', [value, this.#tables]);
    return variablesOf(value).size === 0
      ? foldConstants(stored, { bind: () => undefined })
      : stored;
  }
}

function collectionsByTable(catalog: Catalog, namespace: string): Expression {
  const entries = catalog
    .lookup(namespace, withEscapedName)
    .map((each): [string, string] => [
      formatTableName({ schema: sqlSchemaOf(each), name: sqlNameOf(each) }, ''),
      each.name,
    ]);
  return valueToExpression(objectFrom(Object.fromEntries(entries)), noSpan);
}
