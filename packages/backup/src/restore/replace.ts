// The parts of a restore that remove the present contents of a namespace.

import {
  databaseEntryName,
  entryWithOid,
  hasAuditOption,
  isAudited,
  isDeepEqual,
  sqlKindOf,
  type Catalog,
  type CollectionSpec,
} from '@themisdb/catalog';
import { assert, hasCode } from '@themisdb/base';
import { systemNamespace } from '@themisdb/protocol';
import type { Store, TransactionSchema } from '@themisdb/storage';
import type { Selected } from './selection.ts';
import type { Timeline } from './timeline.ts';

/** Drops all collections of a namespace, within the transaction that reveals their successors. The database keeps its properties. */
export async function dropContents(schema: TransactionSchema, namespace: string): Promise<void> {
  assert(namespace !== systemNamespace, 'a restore replaces no users');
  const present = schema
    .catalog()
    .collections(namespace)
    .filter(({ name }) => name !== databaseEntryName);
  // Foreign keys can form a cycle.
  for (const { id, foreignKeys = [] } of present)
    if (foreignKeys.length > 0)
      await schema.alterCollection(schema.catalog().byId(id)!, { foreignKeys: [] });
  for (const { id } of present) await schema.dropCollection(schema.catalog().byId(id)!);
}

/** If a table is audited now, so are its restored state and its copies, even if the backup is older than that decision. */
export function withPresentAudit({ spec, history }: Selected, catalog: Catalog): CollectionSpec {
  const { namespace, spec: original } = history.last;
  const isAuditedNow = [
    catalog.find(namespace, original.name),
    // The table may have been renamed.
    entryWithOid(catalog, namespace, original.oid ?? 0),
  ].some(
    (present) =>
      present !== undefined &&
      sqlKindOf(present) === sqlKindOf(spec) &&
      // A partition that is restored with its parent follows that.
      (spec.sql?.partitionOf === undefined ? isAudited(present, catalog) : hasAuditOption(present)),
  );
  if (!isAuditedNow || hasAuditOption(spec)) return spec;
  const { tuning } = spec.sql ?? {};
  const others = tuning?.options?.filter((option) => !option.startsWith('audit=')) ?? [];
  return { ...spec, sql: { ...spec.sql, tuning: { ...tuning, options: [...others, 'audit=on'] } } };
}

/** Drops the graphs and analyzers of a namespace that the backup lacks, or defines differently. */
export async function dropOtherNamed(
  store: Store,
  namespace: string,
  { graphs, analyzers }: Timeline['named'],
): Promise<void> {
  for (const { name, edgeDefinitions, orphanCollections } of store.catalog().graphs(namespace)) {
    const wanted = graphs.find((each) => each.namespace === namespace && each.name === name);
    const isSame = isDeepEqual(
      [edgeDefinitions, orphanCollections],
      [wanted?.edgeDefinitions, wanted?.orphanCollections],
    );
    if (isSame) continue;
    await store.dropGraph(namespace, name).catch((error: unknown) => {
      // The restored tables declare this graph.
      if (!hasCode(error, 'INVALID_GRAPH')) throw error;
    });
  }
  for (const { name, definition } of store.catalog().analyzers(namespace)) {
    const wanted = analyzers.find((each) => each.namespace === namespace && each.name === name);
    if (!isDeepEqual(definition, wanted?.definition)) await store.dropAnalyzer(namespace, name);
  }
}
