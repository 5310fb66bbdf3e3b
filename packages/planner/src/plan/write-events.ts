import { partitionTree, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { referencesTo, runsCode, type WriteEvent } from '@themisdb/storage';
import type { Expression } from './expression.ts';
import type { Pipeline, PlanNode } from './node.ts';
import { nestedOf } from './variables.ts';

/** The tables with triggers that a write to a table can reach, also by the actions of foreign keys. */
export function triggeredTables(table: CollectionInfo, catalog: Catalog): CollectionInfo[] {
  const reached = new Set(partitionTree(table, catalog));
  for (const each of reached)
    for (const { from, key } of referencesTo(catalog, each))
      if ([key.onDelete, key.onUpdate].some((action) => /^(cascade|set)/.test(action ?? '')))
        reached.add(from);
  return [...reached].filter(runsCode);
}

function attributesOf(patch: Expression | undefined): string[] | undefined {
  return patch?.type === 'Object' && patch.properties.every((each) => each.type === 'NamedProperty')
    ? patch.properties.map(({ name }) => name)
    : undefined;
}

function eventsOf(node: PlanNode): WriteEvent[] {
  if (node.type === 'modify') {
    const { collection, operation, document } = node;
    const event = operation === 'remove' ? 'delete' : operation === 'insert' ? operation : 'update';
    return [
      { collection, event, columns: operation === 'update' ? attributesOf(document) : undefined },
    ];
  }
  if (node.type !== 'upsert') return nestedOf(node).flat().flatMap(eventsOf);
  const { collection, modify } = node;
  const last = modify.at(-1);
  const columns = attributesOf(last?.type === 'return' ? last.value : undefined);
  // DO NOTHING sets no column.
  return [
    { collection, event: 'insert' },
    ...(columns?.length === 0 ? [] : [{ collection, event: 'update', columns } as const]),
  ];
}

/** The writes of a plan, or undefined if they cannot fire a trigger. */
export function triggerEventsOf(
  root: Pipeline,
  catalog: Catalog,
): readonly WriteEvent[] | undefined {
  const events = root.flatMap(eventsOf);
  return events.some(({ collection, event }) =>
    partitionTree(collection, catalog).some((table) =>
      event === 'insert'
        ? runsCode(table)
        : triggeredTables(table, catalog.reader?.whole ?? catalog).length > 0,
    ),
  )
    ? events
    : undefined;
}
