// A restore into the running cluster. The leader of shard 1 replays the backup into a scratch database, where no
// constraint rejects an intermediate state and no client sees one. `copyRestored` then copies the final state into
// the cluster, and describes what happens after a crash.

import { systemNamespace, type OpenDatabase } from '@themisdb/database';
import { hasCode } from '@themisdb/base';
import { themisError, tryFormatIso, type RestoreRequest } from '@themisdb/protocol';
import {
  msOfTimestamp,
  tryTimestamp,
  type Catalog,
  type CollectionInfo,
  type IndexSpec,
} from '@themisdb/storage';
import { copyRestored, mustBeVacant, type CopyLedger } from './copy-restored.ts';
import { Restore } from './restore.ts';

/** The verified backups that lead to one point in time. */
export interface RestorePlan {
  /** The contents of a full backup and of the following incremental ones. Each can be read repeatedly. */
  readonly parts: readonly AsyncIterable<Uint8Array>[];
  /** The options for `Restore`. */
  readonly bounds: {
    readonly upTo: string | undefined;
    readonly pointsVersion: string | undefined;
  };
  /** The time that is reached. It is earlier than requested if the backups do not reach that far. */
  readonly timeMs: number;
  /** The number of documents, changes and points in the parts. */
  readonly count: number;
}

export interface OnlineRestoreDeps {
  readonly database: OpenDatabase;
  /** Copies the users, roles and API keys. Returns false, and changes nothing, if the cluster has users of its own. */
  readonly restoreUsers: (scratch: OpenDatabase) => Promise<boolean>;
  /** Runs `work` on an empty database without collection rules, which is deleted afterwards. */
  readonly withScratch: <Result>(
    work: (scratch: OpenDatabase) => Promise<Result>,
  ) => Promise<Result>;
  readonly ledger: CopyLedger;
  readonly signal: AbortSignal;
  readonly onProgress: (phase: 'replaying' | 'copying', done: number, total: number) => void;
}

export interface Restored {
  /** The number of documents and points in the restored collections. */
  readonly count: number;
  readonly warnings: readonly string[];
}

const warningsMax = 20;

/**
 * Checks a request as far as is possible without reading the backup.
 * @throws COLLECTION_EXISTS
 */
export function checkRestore(
  catalog: Catalog,
  { namespace, collection, as }: RestoreRequest,
): void {
  if (namespace !== undefined && collection !== undefined)
    return mustBeVacant(catalog, { namespace, names: [as ?? collection] });
  const namespaces = namespace === undefined ? userNamespaces(catalog) : [as ?? namespace];
  const used = namespaces.find((name) => catalog.collections(name).length > 0);
  if (used === undefined) return;
  const way =
    namespace === undefined
      ? 'a whole backup can be restored only into an empty cluster'
      : 'restore it under another name with --as, or restore single collections';
  throw themisError('COLLECTION_EXISTS', {
    message: `namespace "${used}" already has collections, and a restore never overwrites one; ${way}`,
    details: { namespace: used },
  });
}

/** @throws COLLECTION_NOT_FOUND or NAMESPACE_NOT_FOUND if the backup lacks it, and the errors of `copyRestored`. */
export function restoreOnline(
  deps: OnlineRestoreDeps,
  plan: RestorePlan,
  request: RestoreRequest,
): Promise<Restored> {
  const { database, ledger, signal, onProgress } = deps;
  const { namespace, collection, as } = request;
  return deps.withScratch(async (scratch) => {
    const {
      count: replayed,
      warnings,
      droppedMs,
      deferred,
      unbuilt,
    } = await replay(deps, { scratch, plan, request });
    const catalog = scratch.store.catalog();
    const isWanted = ({ name }: CollectionInfo): boolean => name === (collection ?? name);
    if (namespace !== undefined && !catalog.collections(namespace).some(isWanted))
      throw notInBackup(request, { timeMs: plan.timeMs, droppedMs });
    let count = 0;
    const onCopied = (more: number): void => onProgress('copying', (count += more), replayed);
    for (const from of userNamespaces(catalog)) {
      const names =
        collection === undefined
          ? { to: as ?? from }
          : { to: from, collection: { from: collection, to: as ?? collection } };
      await copyRestored(scratch, database, {
        ...names,
        from,
        unbuiltIndexesOf: ({ id }) =>
          unbuilt.filter(({ source }) => source.id === id).map(({ index }) => index),
        ledger,
        signal,
        onCopied,
      });
    }
    for (const { source, index } of deferred) {
      const [to, name] =
        collection === undefined
          ? [as ?? source.namespace, source.name]
          : [source.namespace, as ?? source.name];
      const target = database.store.catalog().find(to, name);
      try {
        if (target !== undefined) await database.store.createIndex(target, index);
      } catch (error) {
        if (!hasCode(error, 'INVALID_VECTOR', 'INDEX_MEMORY_EXCEEDED', 'LIMIT_EXCEEDED'))
          throw error;
        warnings.push(`${to}/${name}: left out the index ${index.name}: ${error.message}`);
      }
    }
    if (namespace === undefined && !(await deps.restoreUsers(scratch)))
      warnings.unshift(
        'the cluster already has users, so the users, roles and API keys of the backup were not restored',
      );
    return { count, warnings: warnings.slice(0, warningsMax) };
  });
}

interface Replayed {
  readonly count: number;
  readonly warnings: string[];
  /** The time of the last replayed drop. */
  readonly droppedMs: number | undefined;
  /** The indexes that are too expensive to build twice, and are built only in the cluster. */
  readonly deferred: { readonly source: CollectionInfo; readonly index: IndexSpec }[];
  /** The indexes that the scratch database does not need, and that the copy fills as it inserts the documents. */
  readonly unbuilt: Replayed['deferred'];
}

async function replay(
  { onProgress }: OnlineRestoreDeps,
  { scratch, plan, request }: { scratch: OpenDatabase; plan: RestorePlan; request: RestoreRequest },
): Promise<Replayed> {
  const { namespace, collection } = request;
  const warnings =
    plan.timeMs < (request.to_ms ?? 0) ? [missingPeriodWarning(plan.timeMs, request.to_ms!)] : [];
  const deferred: Replayed['deferred'] = [];
  const unbuilt: Replayed['unbuilt'] = [];
  let droppedMs: number | undefined;
  const restore = new Restore(scratch, {
    ...plan.bounds,
    only: namespace === undefined ? undefined : { namespace, collection },
    onProgress: (done) => onProgress('replaying', done, plan.count),
    buildsIndex(source, index, canWait) {
      const isPlain = index.type === 'persistent' && index.unique !== true;
      if (index.type === 'text' || index.type === 'vector') deferred.push({ source, index });
      else if (isPlain && canWait && source.encryption === undefined)
        unbuilt.push({ source, index });
      else return true;
      return false;
    },
    onDrop(name, version) {
      // The sequences of a table are dropped after the table.
      if (collection === undefined || name === `${namespace}/${collection}`)
        droppedMs = msOf(version);
    },
    onGap: (name, version) => warnings.push(gapWarning(name, version)),
    onOlderPoints: (name, version) => warnings.push(olderPointsWarning(name, version)),
    onExpired: (name, points) => warnings.push(`${name}: left out ${points} expired points`),
    onForeignKeyOmitted: (name, column) =>
      warnings.push(
        `${name}: left out the foreign key of the column ${column}, because its target was not restored; add it with themisdb alter`,
      ),
  });
  for (const part of plan.parts) await restore.read(part);
  return { count: await restore.finish(), warnings, droppedMs, deferred, unbuilt };
}

/** Explains that the writes to a collection are missing from a version on. */
export function gapWarning(collection: string, version: string): string {
  return `${collection}: the writes from ${iso(msOf(version))} on are missing, because the collection was dropped or truncated before they were backed up`;
}

export function olderPointsWarning(collection: string, version: string): string {
  return `${collection}: the points are those of the backup of ${iso(msOf(version))}, because time series cannot be restored to a time between backups`;
}

export function missingPeriodWarning(fromMs: number, toMs: number): string {
  return `the backup does not have the changes from ${iso(fromMs)} to ${iso(toMs)}`;
}

function iso(ms: number): string {
  return tryFormatIso(ms)!;
}

function userNamespaces(catalog: Catalog): string[] {
  return catalog.namespaces().filter((name) => name !== systemNamespace);
}

function msOf(version: string): number {
  return msOfTimestamp(tryTimestamp(version)!);
}

function notInBackup(
  { namespace, collection }: RestoreRequest,
  { timeMs, droppedMs }: { readonly timeMs: number; readonly droppedMs: number | undefined },
): Error {
  const subject =
    collection === undefined ? `namespace ${namespace}` : `collection ${namespace}/${collection}`;
  const way =
    droppedMs === undefined
      ? 'check the name, or choose a time at which it existed with --to'
      : `it was dropped at ${iso(droppedMs)}, so restore it with --to ${iso(droppedMs - 1)}`;
  return themisError(collection === undefined ? 'NAMESPACE_NOT_FOUND' : 'COLLECTION_NOT_FOUND', {
    message: `the backup has no ${subject} as of ${iso(timeMs)}; ${way}`,
  });
}
