import { themisError } from '@themisdb/protocol';
import type {
  ChangesPage,
  ChangesRequest,
  DefinitionChange,
  ShardSnapshot,
  Timestamp,
  EventSource,
} from '@themisdb/storage';
import {
  changeOfKey,
  decodeChanges,
  decodeRetained,
  KeySpace,
  loadedChanges,
  metaName,
  sizeOfLoad,
  type ChangeRecord,
} from '@themisdb/storage/format';
import {
  changesPage,
  findChange,
  type FoundChange,
  eventsCollectionId,
} from '@themisdb/storage/changes';
import { definitionsOf, type CatalogEntry } from '@themisdb/storage/catalog';
import { ringTokenOf, catalogShardId, mayHold, tokenOf, type ShardMap } from '@themisdb/sharding';
import { hasCode } from '@themisdb/base';
import type { DistributedView } from '../read/distributed-view.ts';
import {
  firstOrdinalOf,
  tokenOfVersion,
  versionOfToken,
  type VersionPosition,
} from './version-position.ts';
import { absentFormerOwners } from './former-owners.ts';
import { HistoryDigest, otherHistory } from './history-digest.ts';
import { highest } from '../read/snapshot-provider.ts';
import type { ShardContext } from '@themisdb/storage/commit';

/** The maximum number of changes that one read examines, including those that its filter skips. */
const changesExaminedMax = 10_000;
/** A page of events ends after this many bytes of the log. */
const eventBytesMax = 2 ** 20;
const stagedPagesMax = 4;

/** Reads from a new snapshot of all shards. */
export type WithView = <Result>(
  read: (view: DistributedView) => Promise<Result>,
) => Promise<Result>;

/**
 * Reads the changes after a resume token in version order, up to the read timestamp of the view. No
 * later commit can have a version at or below that timestamp. Each shard orders its change log by
 * version, so the feed is a merged scan.
 * @throws CHANGES_TRIMMED, INVALID_FIELD
 */
export async function readDistributedChanges(
  catalogShard: ShardContext,
  view: DistributedView,
  request: ChangesRequest,
  withView: WithView,
): Promise<ChangesPage> {
  const { limit, upTo } = request;
  const source = { keys: catalogShard.keys, reader: view };
  const { map, outages } = view.fixed!;
  const owner = request.near && map.rangeOf(request.near.token).shard;
  const only = owner === request.near?.shard ? owner : undefined;
  if (only !== undefined && outages.has(only)) throw outages.get(only)!;
  const states = new Map([...view.fixed!.states].filter(([shard]) => shard === (only ?? shard)));
  const keys = only === undefined ? catalogShard.keys : new KeySpace(only);
  const end = upTo === undefined ? view.timestamp : versionOfToken(upTo).version;
  const trimmed = await trimmedVersions(states);
  const after = startOf(request, end, highest([...trimmed.values()]));
  if (only === undefined) await mustNotNeedAbsentShards(view, request, after);
  const isWithin = after.n < Infinity;
  const digest =
    owner === undefined && outages.size === 0
      ? await HistoryDigest.at(states, trimmed, isWithin ? after.version - 1n : after.version)
      : undefined;
  const isVerified = digest !== undefined && after.history !== undefined;
  if (isVerified && after.history !== digest.text) throw otherHistory(request.after!);
  // The digest of a position within a transaction does not cover that transaction.
  let isTransactionMissing = isVerified && isWithin;
  const found: FoundChange[] = [];
  const definitions: DefinitionChange[] = [];
  let next = after;
  let looked = 0;
  const events = request.readsEvents === true ? new Map<Timestamp, EventSource[]>() : undefined;
  const written = new Map<Timestamp, Set<number>>();
  let eventBytes = 0;
  const page = async (hasMore: boolean): Promise<ChangesPage> => {
    const rest = {
      next: tokenOfVersion(next),
      hasMore,
      ...(owner !== undefined && { shard: owner }),
      ...(request.isForBackup && { definitions }),
      ...(events && { events, written, definitions }),
    };
    try {
      return await changesPage(source, found, rest);
    } catch (error) {
      if (!hasCode(error, 'DATA_CORRUPT')) throw error;
      // Dropping a damaged table is the way out, so its rows count as deleted history.
      const readable = found.map((each) =>
        view.catalog.byId(each.collection.id) === undefined
          ? { change: each.change, collection: each.collection }
          : each,
      );
      return await changesPage(source, readable, rest);
    }
  };
  const range = { gte: keys.version(after.version), lt: keys.version(end + 1n) };
  const options = { batchEntries: Math.min(256, limit) };
  let current: VersionPosition = { version: after.version, n: -1, history: digest?.text };
  const describe = (record: ChangeRecord): FoundChange | undefined =>
    findChange(view.catalog, request, record, {
      token: tokenOfVersion(current),
      timestamp: current.version,
    });
  /** Returns false if the page is full. */
  const take = (record: ChangeRecord): boolean => {
    current = { ...current, n: current.n + 1 };
    if (current.version === after.version && current.n <= after.n) return true;
    if (found.length >= limit || looked++ >= changesExaminedMax) return false;
    // The log of one shard can reach back further than the entries of shard 1.
    if (only !== undefined && view.catalog.forgotten.has(record.collectionId)) {
      const { trimmedVersion } = catalogShard.retained.current;
      if (current.version <= trimmedVersion) startOf(request, end, trimmedVersion);
    }
    next = current;
    const change = unlessOmitted(describe(record), map, request);
    if (change !== undefined) found.push(change);
    return true;
  };
  const takeLoad = async (load: ChangeRecord, shard: number): Promise<boolean> => {
    const [{ version, n }, { changes }] = [current, sizeOfLoad(load)];
    const isWanted =
      describe({ operation: 'insert', collectionId: load.collectionId }) !== undefined;
    const read = version === after.version ? Math.max(0, after.n - n) : 0;
    const skip = isWanted
      ? Math.min(changes, Math.max(read, request.abridgesLoads === true ? changes - 1 : 0))
      : changes;
    current = { ...current, n: n + skip };
    if (skip === changes) return true;
    for await (const records of loadedChanges(
      states.get(shard)!,
      new KeySpace(shard),
      version,
      load,
      skip,
    ))
      if (!records.every(take)) return false;
    if (current.n === n + changes) return true;
    // The pages were lost, and were deleted with their table. Deliver the earlier changes first.
    if (found.length > 0) return false;
    const oldest = tokenOfVersion({ ...current, n: n + changes });
    throw themisError('CHANGES_TRIMMED', {
      message: `the changes of a dropped table up to ${oldest} were lost with a damaged file`,
      details: { oldest },
    });
  };
  const takeEvents = (
    records: readonly ChangeRecord[],
    shard: number,
    into: EventSource[],
  ): void => {
    const buffered: Uint8Array[] = [];
    const ids = written.get(current.version) ?? new Set();
    written.set(current.version, ids);
    for (const record of records)
      if (record.operation === 'event') buffered.push(record.detail!);
      else if (record.operation === 'load' && record.collectionId === eventsCollectionId)
        into.push(stagedEvents(withView, shard, current.version, record));
      else if (record.operation === 'define') {
        if (shard !== catalogShardId) continue;
        const definition = definitionsOf(record.detail!, current.version);
        definitions.push(definition);
        // The log lacks the writes that a transaction has made before it replaced their table.
        for (const { id } of definition.dropped) ids.add(id);
      } else if (record.uuid !== undefined || /^(load|truncate)$/.test(record.operation))
        ids.add(record.collectionId);
    if (buffered.length > 0) into.push([buffered]);
  };
  const log =
    only === undefined ? view.scan(range, options) : states.get(only)!.scan(range, options);
  for await (const batch of log) {
    for (const { key, value } of batch) {
      const { shard, version } = changeOfKey(key);
      if (isTransactionMissing && version !== after.version) throw otherHistory(request.after!);
      isTransactionMissing = false;
      if (version !== current.version && eventBytes >= eventBytesMax) {
        next = { version: current.version, n: Infinity, history: digest?.text };
        return page(true);
      }
      if (version !== current.version) current = { version, n: -1, history: digest?.text };
      current = { ...current, n: firstOrdinalOf(shard) - 1 };
      digest?.add(shard, version);
      if (request.omitsShards?.includes(shard) === true) continue;
      if (events !== undefined) {
        if (version === after.version) continue;
        if (!events.has(version)) events.set(version, []);
        takeEvents(decodeChanges(value).changes, shard, events.get(version)!);
        eventBytes += key.length + value.length;
        continue;
      }
      for (const record of decodeChanges(value).changes) {
        if (record.operation === 'event') continue;
        if (record.operation === 'load') {
          if (await takeLoad(record, shard)) continue;
          return page(true);
        }
        // When a collection is dropped or truncated, every shard logs the change. Report only the entry of
        // shard 1, to avoid duplicates.
        if (record.uuid === undefined && shard !== catalogShardId) continue;
        if (record.operation === 'define') {
          const isRead = version === after.version && after.n === Infinity;
          if (request.isForBackup && !isRead)
            definitions.push(definitionsOf(record.detail!, version));
          continue;
        }
        if (!take(record)) return page(true);
      }
    }
  }
  if (isTransactionMissing) throw otherHistory(request.after!);
  if (next.version <= end) next = { version: end, n: Infinity, history: digest?.text };
  return page(false);
}

/** A row takes its versions along when it moves, so they cannot be read if its new shard is omitted. */
function unlessOmitted(
  found: FoundChange | undefined,
  map: ShardMap,
  { omitsShards, omitsDocuments }: ChangesRequest,
): FoundChange | undefined {
  if (omitsShards === undefined || found?.change.uuid === undefined) return found;
  const { change, collection } = found;
  if (
    !omitsShards.includes(
      map.shardOf(ringTokenOf(collection.home, tokenOf(collection, change.uuid!))),
    )
  )
    return found;
  // The change may stand for a whole load.
  return omitsDocuments === true ? { change, collection } : undefined;
}

/**
 * The feed is ordered across shards, so it stalls while one is unavailable that may have a wanted change. That includes
 * a shard that has since given its data away.
 * @throws NO_LEADER
 */
async function mustNotNeedAbsentShards(
  view: DistributedView,
  { namespace, collection, needs, omitsShards = [] }: ChangesRequest,
  after: VersionPosition,
): Promise<void> {
  const { map, states, outages } = view.fixed!;
  const absent = new Map([...outages].filter(([shard]) => !omitsShards.includes(shard)));
  if (absent.size === 0) return;
  // A change is also reported under the name of a parent, and under the definition of its time.
  const mayHaveName = ({ info, alteredAt = -1n }: CatalogEntry): boolean =>
    info.name === (collection ?? info.name) ||
    info.sql?.partitionOf !== undefined ||
    alteredAt >= after.version;
  const wanted = [...view.catalog.content.entries]
    .filter(mayHaveName)
    .map(({ info }) => info)
    .filter((info) => info.namespace === (namespace ?? info.namespace) && needs?.(info) !== false);
  const holders = map.shards.filter((shard) => wanted.some((info) => mayHold(map, shard, info)));
  // Shard 1 has the schema changes.
  for (const shard of [1, ...holders]) if (absent.has(shard)) throw absent.get(shard)!;
  const formerOwnerOf = await absentFormerOwners({ map, states, outages: absent }, after.version);
  const shard = wanted.map(formerOwnerOf).find(Boolean);
  if (shard === undefined) return;
  throw themisError('NO_LEADER', {
    message: `shard ${shard} has no leader, and its log has the changes from before it gave its data away; wait for it, or read the data again and continue from now`,
    details: { shard },
  });
}

/** Each step has a snapshot of its own, because a subscriber can take hours for a large transaction. */
async function* stagedEvents(
  withView: WithView,
  shard: number,
  version: Timestamp,
  load: ChangeRecord,
): AsyncIterable<readonly Uint8Array[]> {
  const readFrom = async (view: DistributedView, skip: number): Promise<Uint8Array[]> => {
    const details: Uint8Array[] = [];
    let pages = 0;
    for await (const records of loadedChanges(
      view.fixed!.at(shard),
      new KeySpace(shard),
      version,
      load,
      skip,
    )) {
      for (const { detail } of records) details.push(detail!);
      if (++pages === stagedPagesMax) break;
    }
    return details;
  };
  for (let done = 0; done < sizeOfLoad(load).changes;) {
    const details = await withView((view) => readFrom(view, done));
    if (details.length === 0)
      throw themisError('CHANGES_TRIMMED', {
        message: 'the change log was trimmed while a transaction was read',
      });
    done += details.length;
    yield details;
  }
}

function startOf({ after }: ChangesRequest, end: Timestamp, trimmed: Timestamp): VersionPosition {
  if (after === undefined) return { version: trimmed, n: Infinity };
  if (after === 'now') return { version: end, n: Infinity };
  const position = versionOfToken(after);
  if (position.version > trimmed || (position.version === trimmed && position.n === Infinity))
    return position;
  const oldest = tokenOfVersion({ version: trimmed, n: Infinity });
  throw themisError('CHANGES_TRIMMED', {
    message: `changes up to ${oldest} are no longer retained, but the request starts after ${after}`,
    details: { oldest },
  });
}

/** Returns the version up to which each shard has trimmed its change log. */
async function trimmedVersions(
  states: ReadonlyMap<number, ShardSnapshot>,
): Promise<Map<number, Timestamp>> {
  const all = await Promise.all(
    [...states].map(async ([shard, state]) => {
      const [stored] = await state.get([new KeySpace(shard).meta(metaName.retention)]);
      return [shard, decodeRetained(stored).trimmedVersion] as const;
    }),
  );
  return new Map(all);
}
