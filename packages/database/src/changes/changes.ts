import { Cancellation } from '@themisdb/base';
import { externalRow, hasEncodings } from '@themisdb/models';
import { isTemporary, partitionTree, type Catalog, type CollectionInfo } from '@themisdb/catalog';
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
  const named = store.catalog().find(namespace, filter.collection ?? '');
  if (named && session.catalog.byId(named.id) && session.catalog.reader?.isFiltered(named))
    throw cannotFilter(named, 'the change feed');
  if (after !== undefined && after !== 'now') await mustNotBeAheadOfLog(store, after);
  const page = onlyVisible(
    session,
    await store.readChanges({ ...filter, namespace, after }),
    named,
  );
  return {
    ...page,
    changes: page.changes.map((change) => externalChange(change, store.catalog())),
  };
}

function externalChange(change: Change, catalog: Catalog): Change {
  const { namespace, collection, document, previous, primaryKey } = change;
  const table = catalog.find(namespace, collection);
  if (!hasEncodings(table)) return change;
  return {
    ...change,
    ...(document && { document: externalRow(table, document) }),
    ...(previous && { previous: externalRow(table, previous) }),
    ...(primaryKey && { primaryKey: externalRow(table, primaryKey) }),
  };
}

/**
 * Filters out changes to collections that the caller may not read or follow, including dropped
 * collections, and changes to temporary tables and to tables whose policies apply to the caller.
 */
function onlyVisible(
  { database, caller, privileges }: Session,
  page: ChangesPage,
  named: CollectionInfo | undefined,
): ChangesPage {
  const { principal, namespace } = caller;
  const mayFollow = (collection: string): boolean =>
    principal.type === 'unrestricted' ||
    (database.isAllowed(principal, { permission: 'entity:read', namespace, collection }) &&
      database.isAllowed(principal, { permission: 'changes:read', namespace, collection }));
  const isFiltered = ({ collection, isProtected }: Change): boolean => {
    const table = database.store.catalog().find(namespace, collection);
    if (table?.access?.hasRowSecurity === true || table?.sql?.partitionOf !== undefined)
      return privileges.filtered(principal, table) !== undefined;
    // The table has been dropped or renamed since.
    return (
      isProtected === true &&
      !privileges.bypassesRowSecurity(principal) &&
      !privileges.ownsDatabase(caller)
    );
  };
  // The permission on a partitioned table extends to its partitions.
  const inherited = new Set(
    named?.sql?.partitioning && mayFollow(named.name) && !privileges.filtered(principal, named)
      ? partitionTree(named, database.store.catalog()).map(({ name }) => name)
      : [],
  );
  const changes = page.changes.filter(
    (change) =>
      !isTemporary(change.collection) &&
      (inherited.has(change.collection) || (mayFollow(change.collection) && !isFiltered(change))),
  );
  return { ...page, changes };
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
