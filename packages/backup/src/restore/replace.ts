// The parts of a restore that remove the present contents of a namespace.

import {
  databaseEntryName,
  hasAuditOption,
  isDeepEqual,
  type Catalog,
  type CollectionSpec,
} from '@themisdb/catalog';
import { hasCode } from '@themisdb/base';
import type { Store, TransactionSchema } from '@themisdb/storage';
import type { Timeline } from './timeline.ts';

/** Drops all collections of a namespace, within the transaction that reveals their successors. The database keeps its properties. */
export async function dropContents(schema: TransactionSchema, namespace: string): Promise<void> {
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

/** A table that is audited now stays so, even if the backup is older than that decision. */
export function withPresentAudit(
  spec: CollectionSpec,
  namespace: string,
  catalog: Catalog,
): CollectionSpec {
  const present = catalog.find(namespace, spec.name);
  if (present === undefined || !hasAuditOption(present) || hasAuditOption(spec)) return spec;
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
