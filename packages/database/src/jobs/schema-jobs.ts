// The jobs of index builds and migrations. The catalog declares this work, and the store carries it out, or undoes it
// after a crash. A job follows it to its end, and can cancel it. Work that takes less than half a second may get no job.

import type { Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  entryWithOid,
  publicVersionOf,
  withUnfinishedIndexes,
  type CollectionInfo,
  type IndexInfo,
} from '@themisdb/catalog';
import type { Store, CatalogView } from '@themisdb/storage';
import type { JobType } from './job-registry.ts';
import { tableSubjectsOf, withShownName } from './table-subject.ts';

interface SchemaJobDeps {
  readonly env: Pick<Env, 'timers'>;
  readonly store: Store;
}

interface Subject {
  readonly id: number;
  readonly name: string;
}

const pollMs = 250;

function migratingIn(store: Store): readonly CollectionInfo[] {
  return (store.catalog() as CatalogView).migrating;
}

/** Returns a locked table itself, and for a hidden copy the table that it is going to replace. */
function sourceOf(migrating: CollectionInfo, store: Store): CollectionInfo | undefined {
  const { state, originId, namespace, oid } = migrating;
  if (state === 'locked') return migrating;
  return originId === undefined ? undefined : entryWithOid(store.catalog(), namespace, oid);
}

export function indexBuilds({ env, store }: SchemaJobDeps): JobType<Subject> {
  const find = ({ id }: Subject): IndexInfo | undefined =>
    (store.catalog() as CatalogView).indexById(id);
  return {
    name: 'index',
    isConcurrent: true,
    describe: ({ name }) => `build the index ${withShownName(name, store.catalog())}`,
    subjectsOf: tableSubjectsOf,
    pending: () =>
      store
        .catalog()
        .lookupEverywhere(withUnfinishedIndexes)
        .flatMap(({ namespace, name, state, indexes }) =>
          indexes
            .filter((index) => index.state === 'building' && state === undefined)
            .map((index) => ({ id: index.id, name: `${index.name} of ${namespace}/${name}` })),
        ),
    async resume({ job: { request }, signal, report }) {
      for (let index = find(request); index?.state !== 'ready'; index = find(request)) {
        if (index === undefined)
          throw themisError('INDEX_NOT_FOUND', {
            message: `the index ${withShownName(request.name, store.catalog())} was dropped, or has refused a document`,
          });
        report({ phase: 'indexing', ...(await store.statistics.indexBuildProgress(index)) });
        await env.timers.sleep(pollMs, signal);
      }
    },
    async cleanUp(request) {
      const index = find(request);
      if (index?.state !== 'building') throw hasEnded(request, store);
      await store.dropIndex(store.catalog().byId(index.collectionId)!, index);
    },
  };
}

export function migrations({
  env,
  store,
}: SchemaJobDeps): JobType<Subject & { readonly originId: number; readonly version: number }> {
  /** Returns a table and its copies. */
  const familyOf = (originId: number): CollectionInfo[] =>
    migratingIn(store).filter((each) => (each.originId ?? each.id) === originId);
  const isRunning = ({ id, version }: Subject & { readonly version: number }): boolean => {
    const table = store.catalog().byId(id);
    if (table === undefined || publicVersionOf(table) !== version) return false;
    return table.state === 'locked' || familyOf(table.originId ?? id).length > 0;
  };
  return {
    name: 'migration',
    isConcurrent: true,
    describe: ({ name }) => `validate, index or rewrite ${withShownName(name, store.catalog())}`,
    subjectsOf: tableSubjectsOf,
    pending: () =>
      [...new Set(migratingIn(store).flatMap((each) => sourceOf(each, store) ?? []))].map(
        (table) => ({
          id: table.id,
          name: `${table.namespace}/${table.name}`,
          originId: table.originId ?? table.id,
          version: publicVersionOf(table),
        }),
      ),
    async resume({ job: { request }, signal, report }) {
      while (isRunning(request)) {
        const copy = familyOf(request.originId).findLast(({ state }) => state === 'hidden');
        const total = store.statistics.approximateCount(store.catalog().byId(request.id)!);
        report(
          copy === undefined
            ? { phase: 'validating', done: 0 }
            : { phase: 'copying', done: store.statistics.approximateCount(copy), total },
        );
        await env.timers.sleep(pollMs, signal);
      }
      const table = store.catalog().byId(request.id);
      if (table !== undefined && publicVersionOf(table) === request.version)
        throw themisError('TRANSACTION_ENDED', {
          message: `the transaction that was changing ${withShownName(request.name, store.catalog())} has been rolled back; if a statement failed, its client has received the reason`,
        });
    },
    async cleanUp(request) {
      if (!isRunning(request)) throw hasEnded(request, store);
      await store.recoverSchema(familyOf(request.originId).map(({ id }) => id));
    },
  };
}

function hasEnded({ name }: Subject, store: Store): Error {
  return themisError('BAD_REQUEST', {
    message: `the work on ${withShownName(name, store.catalog())} has just ended, so it cannot be cancelled`,
  });
}
