import { themisError } from '@themisdb/protocol';
import { shownNameOf, type Catalog, type CollectionInfo, sqlKindOf } from '@themisdb/catalog';
import { type Rule, checksByCode } from '@themisdb/storage';
import type { CompileRowExpression } from '../contract/row-expressions.ts';
import { schemaRule } from '../document/schema-rules.ts';
import { edgeEndsRule, edgeRule, vertexRule } from '../graph/edge-rules.ts';
import { columnRules } from '../relational/column-rules.ts';
import { foreignKeyRule } from '../relational/foreign-keys.ts';
import { mustNotBeMaterialized } from '../relational/sql-rules.ts';
import { awaitedDefaultsRule } from '../relational/awaited-defaults.ts';
import { routingRule } from '../relational/partition-rules.ts';
import { exclusionRule } from '../relational/exclusion.ts';

/** The rules of a collection for its model, which storage runs on every write. */
export function collectionRules(
  collection: CollectionInfo,
  catalog: Catalog,
  compile: CompileRowExpression = refuseExpression,
): Rule[] {
  // A hidden collection receives existing rows, which must not be treated as new ones. Its migration converts and
  // checks them itself.
  if (collection.state === 'hidden') return [];
  const { sql, columns, schema } = collection;
  // An object without columns, such as a sequence, can keep records of its own.
  if (columns !== undefined && sqlKindOf(collection) !== 'table') return [readOnlyRule(collection)];
  return [
    awaitedDefaultsRule(collection, catalog),
    edgeEndsRule(collection, catalog),
    ...(columns === undefined ? [] : columnRules(collection, columns, compile)),
    sql?.partitioning && routingRule(collection, catalog, compile),
    schema && schemaRule(collection, schema),
    edgeRule(collection, catalog),
    vertexRule(collection, catalog),
    exclusionRule(collection, compile),
    foreignKeyRule(collection, catalog),
    ...codeRules(collection),
  ].filter((rule) => rule !== undefined);
}

function readOnlyRule(collection: CollectionInfo): Rule {
  const refuse = (): never => {
    mustNotBeMaterialized(collection);
    throw themisError('SCHEMA_VIOLATION', {
      message: `${shownNameOf(collection)} is a ${sqlKindOf(collection)}, and cannot be written`,
    });
  };
  return { kind: 'read only', prepare: refuse, afterWrite: refuse };
}

function* codeRules(collection: CollectionInfo): Iterable<Rule> {
  if (checksByCode(collection)) yield { kind: 'checks by code' };
  for (const timing of ['before', 'after'] as const)
    if (
      collection.sql?.triggers?.some((each) => each.timing === timing && each.enabled !== 'D') ===
      true
    )
      yield { kind: `${timing} triggers` };
}

function refuseExpression(text: string): never {
  throw themisError('NOT_IMPLEMENTED', {
    message: `this store cannot evaluate the expression ${text}`,
  });
}
