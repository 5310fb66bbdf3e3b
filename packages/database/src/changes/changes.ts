import { Cancellation, type ValueObject, makeObject } from '@themisdb/base';
import { externalRow, hasEncodings } from '@themisdb/models';
import {
  exactNameOf,
  isTemporary,
  storedNameOf,
  type CollectionInfo,
  columnIdsOf,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import type {
  Change,
  ChangeFeed,
  ChangesPage,
  ChangesRequest,
  ResumeToken,
} from '@themisdb/storage';
import { cannotFilter } from '../access/row-filter.ts';
import type { Session } from '../session/session.ts';
import { everyCollection, mustBeAllowed } from '../access/permission.ts';

const changesPerRead = 1000;

export type ChangesFilter = Pick<ChangesRequest, 'collection' | 'limit' | 'includesPrevious'>;

/**
 * Reads one page of the change feed of the caller's namespace.
 *
 * @param after The token of the last change seen, or undefined to start at the oldest retained change.
 * @throws CHANGES_TRIMMED if changes after the token are no longer retained.
 * @throws INVALID_FIELD if the token is ahead of the log, because waiting for it would skip changes.
 */
export async function readChanges(
  session: Session,
  filter: ChangesFilter,
  after: ResumeToken | undefined,
): Promise<ChangesPage> {
  const { database, namespace } = session;
  const { store } = database;
  const find = (name: string): CollectionInfo | undefined => store.catalog().find(namespace, name);
  const stored = filter.collection && storedNameOf(filter.collection, find);
  const named = find(stored ?? '');
  if (named && session.catalog.byId(named.id)) mustFollow(session, named);
  if (after !== undefined && after !== 'now') await mustNotBeAheadOfLog(store, after);
  const isRestricted = session.caller.principal.type !== 'unrestricted';
  const followsSome = isRestricted && !followsNamespace(session);
  // A stream ends when its last grant is revoked.
  if (followsSome) mustBeAllowed(session.caller, 'changes:read', session.isAllowed);
  const page = await store.readChanges({
    ...filter,
    collection: stored,
    namespace,
    after,
    includesDefinition: true,
    usesLatestColumns: followsSome,
  });
  database.noteFeedReader(session.caller);
  const changes = page.changes
    .filter(({ collection }) => !isTemporary(collection))
    .map(externalChange);
  // A REVOKE may precede these changes, and yet be unknown to this node.
  if (isRestricted && changes.length > 0) {
    await session.privileges.directory.fence?.confirm();
    if (!followsSome && !followsNamespace(session))
      return await readChanges(session, filter, after);
  }
  const visible = isRestricted ? visibleChanges(session, changes, followsSome) : changes;
  for (const { uuid, definition } of visible)
    if (uuid !== undefined)
      database.readAudit?.open(session.caller.principal, definition!)?.add(uuid);
  return { ...page, changes: visible.map(({ definition: _definition, ...change }) => change) };
}

/** A feed that silently stayed empty would look like a table without changes. */
function mustFollow({ caller, catalog, privileges }: Session, table: CollectionInfo): void {
  if (catalog.reader?.isFiltered(table) === true) throw cannotFilter(table, 'the change feed');
  if (!privileges.readsAllOf(caller.principal, table, 'changes:read'))
    mustBeAllowed(caller, 'changes:read', privileges.isAllowed, table);
}

const feedPermissions = ['entity:read', 'changes:read'] as const;

function followsNamespace({ caller: { principal }, namespace, isAllowed }: Session): boolean {
  return feedPermissions.every((permission) =>
    isAllowed(principal, { permission, namespace, collection: everyCollection }),
  );
}

/** The names of the table and of its columns may have passed to others since the change. */
function externalChange({ columns, isErased: _, ...change }: Change): Change {
  const table = { ...change.definition!, columns };
  return hasEncodings(table) ? mapRows(change, (row) => externalRow(table, row)) : change;
}

function mapRows(change: Change, map: (row: ValueObject) => ValueObject): Change {
  const { document, previous, primaryKey } = change;
  return {
    ...change,
    ...(document && { document: map(document) }),
    ...(previous && { previous: map(previous) }),
    ...(primaryKey && { primaryKey: map(primaryKey) }),
  };
}

/**
 * A change is as visible as its table is today, under whatever name. Dropped tables and columns have no grants, so only a
 * permission on the whole namespace covers them.
 */
function visibleChanges(
  { caller, privileges }: Session,
  changes: readonly Change[],
  followsSome: boolean,
): Change[] {
  const { principal, namespace } = caller;
  return changes.flatMap((change) => {
    const { definition } = change;
    const table = privileges.successorOf(definition!);
    if (table !== undefined) {
      if (!privileges.readsHistoryOf(principal, table)) return [];
      return followsSome && table.id !== definition!.id
        ? inColumnsOf(table, definition!, change)
        : change;
    }
    const { collection, uuid, isProtected } = change;
    const isVisible = followsSome
      ? uuid === undefined &&
        [collection, exactNameOf(definition!)].some((name) =>
          feedPermissions.every((permission) =>
            privileges.hasRight(principal, { permission, namespace, collection: name }),
          ),
        )
      : isProtected !== true ||
        privileges.bypassesRowSecurity(principal) ||
        privileges.ownsDatabase(caller);
    return isVisible ? change : [];
  });
}

/** The rows from before a truncation or a rewrite can have columns that have been renamed or dropped since. */
function inColumnsOf(table: CollectionInfo, earlier: CollectionInfo, change: Change): Change {
  const ids = columnIdsOf(earlier.layout);
  const names = new Map([...columnIdsOf(table.layout)].map(([name, id]) => [id, name]));
  return mapRows(change, (old) => {
    const row = makeObject();
    for (const [oldName, value] of Object.entries(old)) {
      const name = ids.has(oldName) ? names.get(ids.get(oldName)!) : oldName;
      if (name !== undefined) row[name] = value;
    }
    return row;
  });
}

/** @throws INVALID_FIELD if the token is ahead of the change log. */
export async function mustNotBeAheadOfLog(store: ChangeFeed, token: ResumeToken): Promise<void> {
  if (store.hasReached(token)) return;
  // This node may have just started with a clock that is behind, so ask the shards how far they are.
  await store.changesEnd();
  if (store.hasReached(token)) return;
  throw themisError('INVALID_FIELD', {
    message: `the token ${token} in after is ahead of this database: was the data folder replaced? Read the data again, then continue from now`,
    details: { path: ['after'] },
  });
}

export interface FollowOptions {
  /** The token of the last change seen, or `now`. Default: start at the oldest change that is kept. */
  readonly after: ResumeToken | undefined;
  readonly collection: string | undefined;
  readonly previous: boolean | undefined;
  readonly signal: AbortSignal | undefined;
}

/**
 * Yields past changes in order and then new ones as they happen, until the signal aborts or the
 * database closes.
 */
export async function* followChanges(
  session: Session,
  { after, collection, previous, signal }: FollowOptions,
): AsyncIterableIterator<Change> {
  const { store, closing } = session.database;
  const filter = { collection, limit: changesPerRead, includesPrevious: previous };
  const end = new Cancellation().follow(closing);
  if (signal !== undefined) end.follow(signal);
  let token = after;
  try {
    while (!end.signal.aborted) {
      const page = await readChanges(session, filter, token);
      yield* page.changes;
      token = page.next;
      if (page.changes.length === 0) await store.waitForChange(page.next, end.signal);
    }
  } catch (error) {
    if (!end.signal.aborted) throw error;
  } finally {
    end.end();
  }
}
