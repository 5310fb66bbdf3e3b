import { themisError } from '@themisdb/protocol';
import { objectFrom, type ValueObject } from '@themisdb/base';
import {
  shownNameOf,
  databaseEntryName,
  isTemporary,
  type CollectionInfo,
} from '@themisdb/catalog';
import {
  inSchemaTransaction,
  runTransaction,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import { cannotFilter } from '../access/row-filter.ts';
import type { Session } from '../session/session.ts';
import { everyCollection, mustBeAllowed } from '../access/permission.ts';
import { inSmallBatches } from '../lookup/small-batches.ts';
import { indexSpecOf, specOf } from './declarations.ts';

/**
 * Copies one snapshot of a namespace into a new one, on the leader of the catalog shard. The collections are hidden until
 * all are filled. No rules apply to them meanwhile, so their entities arrive as they are.
 *
 * @throws PERMISSION_DENIED unless the caller may read everything; NOT_IMPLEMENTED for an encrypted collection.
 */
export async function copyNamespace(from: Session, to: Session): Promise<void> {
  const { store, isAllowed } = from.database;
  mustBeAllowed(from.caller, 'entity:read', isAllowed, everyCollection);
  for (const table of from.privileges.protectedTables(from.namespace))
    if (from.privileges.filtered(from.caller.principal, table))
      throw cannotFilter(table, 'a copy of the database');
  await store.sequences.release();
  const snapshot = await store.beginSnapshot({ readOnly: true });
  try {
    const { catalog } = snapshot;
    const sources = catalog
      .collections(from.namespace)
      .filter(({ name }) => !isTemporary(name) && name !== databaseEntryName);
    const encrypted = sources.find(({ encryption }) => encryption !== undefined);
    if (encrypted !== undefined)
      throw themisError('NOT_IMPLEMENTED', {
        message: `"${shownNameOf(encrypted)}" is encrypted, so its database cannot be a template; restore a backup under another name instead`,
      });
    for (const source of sources)
      from.database.readAudit?.open(from.caller.principal, source)?.addAll();
    for (const { name, definition } of catalog.analyzers(from.namespace))
      await store.createAnalyzer(to.namespace, name, definition);
    const staged = sources.map((source) => ({
      namespace: to.namespace,
      spec: specOf(source),
      layout: source.layout,
      indexes: source.indexes.map(indexSpecOf),
    }));
    if (staged.length > 0)
      await inSchemaTransaction(to.database, { signal: to.caller.signal }, async (statement) => {
        const targets = await statement((schema) => schema.stageCollections(staged));
        for (const [n, source] of sources.entries()) {
          const copy = source.model === 'timeseries' ? copySeries : copyEntities;
          await copy(snapshot, source, targets[n]!, to);
        }
      });
    for (const { name, edgeDefinitions, orphanCollections } of catalog.graphs(from.namespace))
      await store.createGraph(
        to.namespace,
        { name, edgeDefinitions, orphanCollections },
        { isRestored: true },
      );
  } finally {
    snapshot.rollback();
  }
}

function storedPartOf(row: StoredRecord): ValueObject {
  const { _id, _rev, _urn, ...stored } = row.document();
  return objectFrom(stored);
}

async function copyEntities(
  snapshot: Transaction,
  source: CollectionInfo,
  target: CollectionInfo,
  { database: { store }, caller }: Session,
): Promise<void> {
  await runTransaction(store, { isolation: 'snapshot' }, async (transaction) => {
    const loader = transaction.writer(target).beginLoad();
    try {
      for await (const rows of inSmallBatches(snapshot.reader(source).scan())) {
        for (const row of rows) await loader.add(storedPartOf(row), 0);
        caller.checkDeadline();
      }
      await loader.finish();
    } finally {
      await loader.close();
    }
  });
}

async function copySeries(
  snapshot: Transaction,
  source: CollectionInfo,
  target: CollectionInfo,
  session: Session,
): Promise<void> {
  const slice = session.timeSlice();
  for await (const rows of inSmallBatches(snapshot.reader(source).scan())) {
    for (const row of rows) {
      const { _key, ...tags } = storedPartOf(row);
      for await (const { times, values } of snapshot.reader(source).readPoints(row.uuid)) {
        const points = {
          tags,
          times: Array.from(times),
          values: Array.from(values),
          isVerbatim: true,
        };
        await runTransaction(session.database.store, {}, (transaction) =>
          transaction.writer(target).putPoints([points]),
        );
      }
    }
    await slice.pause();
    session.caller.checkDeadline();
  }
}
