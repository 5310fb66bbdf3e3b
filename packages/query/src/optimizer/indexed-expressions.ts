// An expression index is planned like an index on an attribute. Both the index's field and each
// occurrence of the expression in the query are replaced with the same synthetic attribute.

import type { AttributePath, IndexInfo } from '@themisdb/storage';
import { bindRowExpression } from '../aql/row-expression.ts';
import { mapOperands } from '../expression/map-node.ts';
import { reference } from '../plan/build.ts';
import type { Expression } from '../plan/expression.ts';
import type { ScanNode } from '../plan/node.ts';
import { sameExpression } from '../plan/show.ts';
import { conditionsOf, type Condition } from './condition.ts';

/**
 * Returns the synthetic attribute name for an expression. It contains a lone surrogate, which no real
 * name can.
 */
function attributeFor(expression: string): string {
  return `\ud800${expression}`;
}

/** Returns the paths of an index, with a synthetic attribute for each expression. */
export function plannedPaths({ paths }: IndexInfo): readonly AttributePath[] {
  return paths.map((path) =>
    path.expression === undefined ? path : { steps: [attributeFor(path.expression)] },
  );
}

/** Returns a function that replaces an indexed expression with its synthetic attribute. */
export function indexedAttributes({
  collection,
  variable,
}: ScanNode): (node: Expression) => Expression {
  const indexed = collection.indexes
    .flatMap(({ paths }) => paths.flatMap(({ expression }) => expression ?? []))
    .map((text) => ({ text, key: bindRowExpression(text, variable, collection.columns).key }));
  return (node) => {
    const found = indexed.find(({ key }) => key.type === node.type && sameExpression(key, node));
    if (found === undefined) return node;
    const { span } = node;
    return {
      type: 'Member',
      span,
      object: reference(variable, span),
      name: attributeFor(found.text),
    };
  };
}

/** Extracts a filter's conditions on indexed expressions. */
export function expressionConditions(filter: Expression, scan: ScanNode): Condition[] {
  const { indexes } = scan.collection;
  if (!indexes.some(({ paths }) => paths.some(({ expression }) => expression !== undefined)))
    return [];
  return conditionsOf(mapOperands(filter, indexedAttributes(scan)), scan.variable)
    .filter(({ steps }) => steps[0]!.startsWith(attributeFor('')))
    .map((condition) => ({ ...condition, source: filter }));
}
