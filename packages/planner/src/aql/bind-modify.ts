import { isObject, type Value } from '@themisdb/base';
import type { CollectionRef, Modification, Span, Upsert } from '@themisdb/aql';
import type { Expression, ObjectLiteral } from '@themisdb/expression';
import {
  shownNameOf,
  partitionLeaves,
  throughParent,
  type CollectionInfo,
} from '@themisdb/catalog';
import { valueToExpression } from '@themisdb/expression';
import { checkedColumn, noteRows } from './bind-columns.ts';
import { bindExpression } from './bind-expression.ts';
import { bindModifyOptions } from './bind-options.ts';
import { scanAll, reference } from '../plan/build.ts';
import type { ModifyNode, ModifyOptions, PlanNode } from '../plan/node.ts';
import { type BindSite } from './bind-site.ts';
import { Scope } from './scope.ts';
import { rowType } from '../plan/static-types.ts';
import { definitionsOf, variablesOfNode } from '../plan/variables.ts';

/** Binds INSERT, UPDATE, REPLACE, REMOVE and UPSERT, and brings OLD and NEW into scope. */
export function bindModification(clause: Modification, site: BindSite): void {
  if (clause.type === 'Upsert') return bindUpsert(clause, site);
  const { context } = site;
  const key =
    clause.type === 'Insert' || clause.key === undefined
      ? undefined
      : bindExpression(clause.key, site);
  const document =
    clause.type === 'Remove'
      ? undefined
      : context.external.of(bindExpression(clause.document, site));
  const name = clause.type.toUpperCase();
  const options = bindModifyOptions(clause.options, name, context);
  const collection = bindTarget(clause.collection, site);
  if (collection.model === 'timeseries') mustBeSupportedForTimeSeries(clause, options, site);
  site.emit({
    type: 'modify',
    id: context.id(),
    operation: clause.type.toLowerCase() as ModifyNode['operation'],
    collection,
    key,
    document,
    options: collection.sql?.partitioning
      ? withPartitions(clause, collection, options, site)
      : options,
    ...declareOldAndNew(site, collection, options.overwriteMode !== 'ignore'),
    oldUsed: true,
    newUsed: true,
  });
}

/**
 * Rejects modifications that time series do not support. Points can only be inserted and removed, and an
 * INSERT replaces any point with the same time.
 */
function mustBeSupportedForTimeSeries(
  clause: Modification,
  { overwriteMode }: ModifyOptions,
  { context }: BindSite,
): void {
  const mode = overwriteMode === 'ignore' || overwriteMode === 'update';
  if ((clause.type === 'Insert' && !mode) || clause.type === 'Remove') return;
  const what =
    clause.type === 'Insert' ? `overwriteMode "${overwriteMode}"` : clause.type.toUpperCase();
  throw context.error(
    'MODEL_MISMATCH',
    clause.span,
    `${what} is not supported for time series: an INSERT at the same time replaces a point.`,
  );
}

function withPartitions(
  { type, span }: Modification,
  table: CollectionInfo,
  options: ModifyOptions,
  site: BindSite,
): ModifyOptions {
  if (options.overwriteMode !== 'conflict')
    throw needsPartition('overwriteMode', table, span, site);
  const { catalog } = site.context.input;
  const leaves = partitionLeaves(table, catalog);
  for (const leaf of leaves) site.context.noteWrite(leaf, span);
  if (type === 'Insert') return options;
  return {
    ...options,
    partitions: leaves.map((leaf) =>
      throughParent(leaf, table, catalog, type === 'Remove' ? 'dr' : 'wr'),
    ),
  };
}

function needsPartition(
  feature: string,
  table: CollectionInfo,
  span: Span,
  { context }: BindSite,
): Error {
  return context.error(
    'MODEL_MISMATCH',
    span,
    `${feature} is not supported for the partitioned table ${shownNameOf(table)}: name a partition, or use INSERT … ON CONFLICT in SQL.`,
  );
}

function bindTarget(ref: CollectionRef, site: BindSite): CollectionInfo {
  const { context } = site;
  const name = context.collectionName(ref);
  const found = context.findCollection(name);
  const collection = found?.sql?.partitioning ? found : context.mustCollection(name, ref.span);
  context.noteWrite(collection, ref.span);
  return collection;
}

function declareOldAndNew(
  site: BindSite,
  { columns }: CollectionInfo,
  hasOld: boolean,
): { old: string; new: string } {
  const old = site.context.names.declare('OLD');
  const fresh = site.context.names.declare('NEW');
  for (const name of [old, fresh]) site.context.types.declare(name, rowType(columns));
  if (hasOld) site.scope.declare('OLD', old);
  site.scope.declare('NEW', fresh);
  return { old, new: fresh };
}

function bindUpsert(clause: Upsert, site: BindSite): void {
  const { context } = site;
  const candidate = context.names.declare('CURRENT');
  const table = context.findCollection(context.collectionName(clause.collection));
  if (table !== undefined) noteRows(candidate, table, context);
  const conditions = bindSearch(clause, candidate, site);
  const insert = context.external.of(bindExpression(clause.insert, site));
  const { hint, ...options } = bindModifyOptions(clause.options, 'UPSERT', context);
  const scope = new Scope(site.scope);
  const old = context.names.declare('OLD');
  scope.declare('OLD', old);
  context.types.declare(old, rowType(table?.columns));
  const modify: PlanNode[] = [];
  // Nodes that depend on the matched document run after the search. All other nodes run before the UPSERT.
  const late = new Set([old]);
  const emit = (node: PlanNode): void => {
    if (![...variablesOfNode(node)].some((name) => late.has(name))) return site.emit(node);
    modify.push(node);
    for (const name of definitionsOf(node)) late.add(name);
  };
  const change = context.external.of(bindExpression(clause.modify, { ...site, scope, emit }));
  modify.push({ type: 'return', id: context.id(), value: change, distinct: false });
  const collection = bindTarget(clause.collection, site);
  if (collection.model === 'timeseries') mustBeSupportedForTimeSeries(clause, options, site);
  if (collection.sql?.partitioning) throw needsPartition('UPSERT', collection, clause.span, site);
  const fresh = context.names.declare('NEW');
  context.types.declare(fresh, rowType(collection.columns));
  site.scope.declare('OLD', old);
  site.scope.declare('NEW', fresh);
  const scan: PlanNode = { ...scanAll(context.id(), candidate, collection), hint };
  const filters = conditions.map((condition): PlanNode => ({
    type: 'filter',
    id: context.id(),
    condition,
  }));
  const value = reference(candidate, clause.search.span);
  const found: PlanNode = { type: 'return', id: context.id(), value, distinct: false };
  site.emit({
    type: 'upsert',
    id: context.id(),
    collection,
    search: [scan, ...filters, found],
    insert,
    modify,
    modifyKind: clause.modifyKind === 'UPDATE' ? 'update' : 'replace',
    options,
    old,
    new: fresh,
  });
}

function bindSearch(clause: Upsert, candidate: string, site: BindSite): Expression[] {
  const { search } = clause;
  if (clause.searchKind === 'filter') {
    const inline = new Map([...site.inline, ['CURRENT', candidate] as const]);
    return [bindExpression(search, { ...site, inline })];
  }
  const example =
    search.type === 'BindParameter' ? exampleOf(search.name, search.span, site) : search;
  if (example.type !== 'Object') {
    throw site.context.error(
      'AQL_INVALID_ARGUMENT',
      search.span,
      'UPSERT searches by an object literal or an object parameter, or by FILTER and a condition.',
    );
  }
  return exampleConditions(example, reference(candidate, search.span), site).map((condition) =>
    site.context.types.apply(site.context.external.apply(condition)),
  );
}

function exampleOf(name: string, span: Span, site: BindSite): Expression {
  const value: Value = site.context.param(name, span, 'structural');
  if (isObject(value)) {
    if (site.context.mayEmbed(value)) return valueToExpression(value, span);
    throw site.context.error(
      'AQL_TOO_DEEP',
      span,
      `The search example @${name} of UPSERT is too large to plan: name its attributes, as in {id: @${name}.id}.`,
      { parameter: name },
    );
  }
  throw site.context.error(
    'AQL_BIND_TYPE',
    span,
    `Bind parameter @${name} is the search example of UPSERT, so it must be an object.`,
    { parameter: name },
  );
}

/** Translates `{a: 1, b: {c: x}}` to `CURRENT.a == 1 && CURRENT.b.c == x`. */
function exampleConditions(
  example: ObjectLiteral,
  object: Expression,
  site: BindSite,
): Expression[] {
  return example.properties.flatMap((property): Expression[] => {
    const { span } = property;
    if (property.type === 'ComputedProperty') {
      throw site.context.error(
        'AQL_INVALID_ARGUMENT',
        span,
        'The example of UPSERT cannot have computed attribute names.',
      );
    }
    const name =
      property.type === 'NamedProperty'
        ? property.name
        : String(site.context.param(property.key.name, property.key.span, 'structural'));
    const member = checkedColumn({ type: 'Member', span, object, name }, site.context);
    if (property.value.type === 'Object' && property.value.properties.length > 0) {
      return exampleConditions(property.value, member, site);
    }
    const right = bindExpression(property.value, site);
    return [{ type: 'Binary', span, operator: '==', left: member, right }];
  });
}
