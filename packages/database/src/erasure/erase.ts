// The erasure of a person. SQL, the HTTP API and the command line all come here.
//
// 1. One serializable transaction finds the rows (`PersonSearch`), removes them without firing a trigger, and stores an `Erasure`
//    with their keyed hashes. This is the commit point. A dry run rolls back instead.
// 2. A job has the shards replace the old versions, the keys in the change log and the stored responses. It also adds the hashes to
//    the list in the backup target, which every restore applies.
// 3. A second job has every node drop the events for subscribers, and rewrite its search indexes and files. It then signs the receipt.
//
// The jobs follow from the stored state of the erasures, so they resume after any crash. A standby receives the `Erasure` with
// the removal, and takes steps 2 and 3 for itself.
import { isThemisError, objectFrom, toHex } from '@themisdb/base';
import {
  erasuresCollection,
  mustBePrimary,
  shownNameOf,
  sqlKindOf,
  type CollectionInfo,
} from '@themisdb/catalog';
import {
  looksLikeUrn,
  parseUrn,
  themisError,
  type ErasureEffect,
  type ErasurePreview,
  type ErasureStatus,
} from '@themisdb/protocol';
import {
  formatTimestamp,
  immediateConstraints,
  retryOnConflict,
  type CatalogView,
  type Transaction,
} from '@themisdb/storage';
import { withoutAuthorization } from '../access/authorized-transaction.ts';
import { refusedForBrowsers } from '../access/browsers.ts';
import { everyCollection, mustBeAllowed } from '../access/permission.ts';
import { nameOf } from '../access/principal.ts';
import { ensureSystemCollection } from '../collections/system-collection.ts';
import { mustCatalogEntry } from '../lookup/must-collection.ts';
import { checkKey } from '../lookup/reference.ts';
import { onLeaders, type Session } from '../session/session.ts';
import { mustBeEmpty, whileNoViewIsFilled } from './derived-views.ts';
import { PersonSearch } from './find-person.ts';
import { keyedHash } from './keyed-hash.ts';
import {
  changeErasureRecord,
  readErasureRecords,
  statusOfErasures,
  summaryOf,
  type Erasure,
} from './records.ts';
import { isPermanentTable } from './traces.ts';

export interface ErasureRequest {
  readonly collection: string;
  /** The `_key`, or the value of a primary key with one column. */
  readonly key: string;
}

/** Runs `commit` once the audit log has recorded the erasure. */
export type AuditErasure = (
  facts: { readonly namespace: string; readonly collection: string; readonly erasure: string },
  commit: () => Promise<unknown>,
) => Promise<unknown>;

const shownKeysMax = 100;
const pollMs = 250;
/** This is less than the timeouts of clients. */
const waitMsMax = 20_000;

/** Shows what `erasePerson` would do, and throws what it would throw. */
export async function previewErasure(
  session: Session,
  request: ErasureRequest,
): Promise<ErasurePreview> {
  mustErase(session);
  return await removing(session, request, '', async (search, transaction, subject) => {
    await transaction.validate();
    return previewOf(session, search, subject, true);
  });
}

/**
 * Takes step 1, and waits a while for step 2. It cannot wait for step 3, which waits for the snapshot of an SQL statement.
 * @throws PERMISSION_DENIED, FOREIGN_KEY_VIOLATION, NAMESPACE_MISMATCH, BAD_REQUEST, LIMIT_EXCEEDED, with nothing removed.
 */
export async function erasePerson(
  session: Session,
  request: ErasureRequest,
  audited: AuditErasure,
): Promise<ErasureStatus> {
  const { database, namespace, caller } = session;
  mustErase(session);
  mustBePrimary(database.store.catalog());
  await ensureSystemCollection(database, { name: erasuresCollection });
  const randomText = (): string => toHex(database.env.random.bytes(16));
  const [earlier] = await readErasureRecords(database, erasuresCollection, { limit: 1 });
  const [id, hashKey] = [randomText(), earlier?.value.hashKey ?? randomText()];
  const name = shownNameOf(subjectOf(session, request));
  let committed: Erasure | undefined;
  await audited({ namespace, collection: name, erasure: id }, () =>
    removing(session, request, hashKey, async (search, transaction, subject) => {
      const { collection, effects, warnings } = previewOf(session, search, subject, false);
      const summary = {
        collection,
        key_hash: keyedHash(id, request.key),
        requested_by: nameOf(caller.principal),
        effects,
        warnings,
      };
      const erasure = {
        id,
        namespace,
        hashKey,
        tables: search.traces.marked(search.cause),
        summary,
      };
      await changeErasureRecord(database, [erasuresCollection, id], () => erasure, transaction);
      caller.checkDeadline();
      committed = { ...erasure, version: formatTimestamp(await transaction.commit()) };
    }),
  );
  return await awaitHistory(session, { state: 'erasing', ...summaryOf(committed!) });
}

/** Lists the erasures of the caller's namespace, oldest first. */
export async function listErasures(session: Session): Promise<ErasureStatus[]> {
  mustErase(session);
  return await statusOfErasures(session.database, session.namespace);
}

/** @throws JOB_NOT_FOUND */
export async function describeErasure(session: Session, id: string): Promise<ErasureStatus> {
  mustErase(session);
  return (await statusOfErasures(session.database, session.namespace, id))[0]!;
}

/** The erasure has committed, so an unavailable shard only prolongs the wait. */
async function awaitHistory(
  { database, caller }: Session,
  first: ErasureStatus,
): Promise<ErasureStatus> {
  const { clock, timers } = database.env;
  let status = first;
  for (
    const endMs = clock.monotonicMs() + waitMsMax;
    status.state === 'erasing' && clock.monotonicMs() < endMs;
  ) {
    await caller.wait(timers.sleep(pollMs));
    try {
      status = (await statusOfErasures(database, first.namespace, first.id))[0]!;
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
  }
  return status;
}

function mustErase({ database, caller, isAllowed }: Session): void {
  if (database.isBrowser(caller)) throw refusedForBrowsers('an erasure', 'Use an API key.');
  mustBeAllowed(caller, 'entity:erase', isAllowed, everyCollection);
  if (!database.completesErasures)
    throw themisError('NOT_IMPLEMENTED', {
      message: 'only a server can erase a person: run themisdb start on this folder',
    });
}

function subjectOf(
  { database, namespace }: Session,
  { collection, key }: ErasureRequest,
  catalog = database.store.catalog(),
): CollectionInfo {
  checkKey(key);
  if (looksLikeUrn(key))
    throw themisError(
      parseUrn(key).namespace === namespace ? 'INVALID_KEY' : 'NAMESPACE_MISMATCH',
      {
        message: `an erasure takes the _key of a row in namespace ${namespace}, and not a URN`,
      },
    );
  const subject = mustCatalogEntry(catalog, namespace, collection);
  if (isPermanentTable(subject)) return subject;
  throw themisError('BAD_REQUEST', {
    message: `${shownNameOf(subject)} is not a permanent table; erase the row of the table that has the data`,
  });
}

/** Removes the rows, and lets `end` commit. Both are repeated after a conflict. */
function removing<Result>(
  session: Session,
  request: ErasureRequest,
  hashKey: string,
  end: (search: PersonSearch, transaction: Transaction, subject: CollectionInfo) => Promise<Result>,
): Promise<Result> {
  const { store } = session.database;
  return retryOnConflict(session, session.retryOptions, (begin) =>
    whileNoViewIsFilled(session, async () => {
      await store.syncCatalog();
      const authorized = begin({
        ...onLeaders,
        isolation: 'serializable',
        scope: undefined,
        isCaughtUp: false,
      });
      const transaction = withoutAuthorization(authorized);
      const subject = subjectOf(session, request, transaction.catalog);
      const deps = { store, transaction, slice: session.timeSlice(), hashKey };
      const search = new PersonSearch(deps, subject);
      mustBeSearchable(search, transaction.catalog as CatalogView, subject.namespace);
      await search.run(request.key);
      await mustSeeAll(session, authorized, search, subject);
      if (search.refusal !== undefined) throw search.refusal;
      mustBeEmpty(search.views);
      await write(transaction, search);
      const result = await end(search, transaction, subject);
      transaction.rollback();
      return result;
    }),
  );
}

function mustBeSearchable({ traces }: PersonSearch, catalog: CatalogView, namespace: string): void {
  const refused = (message: string): Error => themisError('BAD_REQUEST', { message });
  if (catalog.migrating.some((each) => each.namespace === namespace))
    throw refused(
      `a table of ${namespace} is being changed or restored; erase when that has ended`,
    );
  for (const [table, problem] of traces.references.problems)
    if (catalog.byId((table as CollectionInfo).id) !== undefined)
      throw refused(`${problem}; correct it with ALTER TABLE … SET (refers_to = …)`);
}

/** A policy cannot be tested on a row that no longer exists, so such a row counts as hidden. */
async function mustSeeAll(
  { privileges, caller }: Session,
  authorized: Transaction,
  { effects }: PersonSearch,
  subject: CollectionInfo,
): Promise<void> {
  const isFiltered = (table: CollectionInfo): boolean =>
    privileges.filtered(caller.principal, table) !== undefined;
  const hidden = (table: CollectionInfo): Error =>
    themisError('PERMISSION_DENIED', {
      message: `a policy of ${shownNameOf(table)} may hide a row that the erasure affects; erase as a role that sees all its rows`,
      details: { permission: 'entity:erase' },
    });
  if (isFiltered(subject) && [...effects.values()].every(({ removed }) => removed.size === 0))
    throw hidden(subject);
  for (const [table, { removed, deleted, cleared, earlier }] of effects) {
    const uuids = [...removed.keys(), ...cleared.keys(), ...earlier];
    if (uuids.length + deleted.size === 0 || !isFiltered(table)) continue;
    if (deleted.size > 0 || authorized.catalog.byId(table.id) === undefined) throw hidden(table);
    for (const uuid of uuids)
      if ((await authorized.reader(table).get(uuid)) === undefined) throw hidden(table);
  }
}

/** A trigger could keep a row, or copy it elsewhere. The foreign keys are checked at the end, when no referring row is left. */
async function write(transaction: Transaction, { effects }: PersonSearch): Promise<void> {
  transaction.constraints.modes = { ...immediateConstraints, skipsTriggers: true };
  const options = { mergeObjects: false, isCascaded: true, keepsGenerated: true };
  await transaction.statement({}, async () => {
    for (const [table, { removed, cleared }] of effects) {
      for (const [uuid, columns] of cleared) {
        const nulls = objectFrom(Object.fromEntries([...columns].map((name) => [name, null])));
        if (columns.size > 0) await transaction.writer(table).update(uuid, nulls, options);
      }
      for (const uuid of removed.keys()) await transaction.writer(table).remove(uuid);
    }
  });
}

function previewOf(
  { database, namespace, privileges, caller }: Session,
  search: PersonSearch,
  subject: CollectionInfo,
  showsKeys: boolean,
): ErasurePreview {
  const effects = [...search.effects]
    .map(([table, { removed, deleted, cleared }]): ErasureEffect => ({
      collection: shownNameOf(table),
      removed: removed.size,
      already_deleted: deleted.size,
      cleared: cleared.size,
      ...(showsKeys &&
        privileges.readsAllOf(caller.principal, table) && {
          keys: [...removed.values()].toSorted().slice(0, shownKeysMax),
        }),
    }))
    .filter(({ removed, already_deleted, cleared }) => removed + already_deleted + cleared > 0);
  const all = database.store.catalog().collections(namespace);
  const unlinked = all.filter(
    (each) =>
      each.columns === undefined &&
      sqlKindOf(each) === 'table' &&
      !search.cause.subjects.has(each.oid) &&
      search.traces.references.from(each).length === 0,
  );
  const naming = (problem: string, tables: readonly CollectionInfo[]): string[] =>
    tables.length === 0 ? [] : [`${problem}: ${tables.map(shownNameOf).join(', ')}`];
  const warnings = [
    ...(effects.length === 0 ? ['neither the data nor its history has a row with this key'] : []),
    ...naming('these collections declare no reference, and were not searched', unlinked),
    // An update of a primary key leaves nothing that links the old row to the new one.
    ...(subject.sql?.primaryKey === undefined
      ? []
      : ['if the primary key of this row was ever updated, erase its former values too']),
  ];
  return { namespace, collection: shownNameOf(subject), effects, warnings };
}
