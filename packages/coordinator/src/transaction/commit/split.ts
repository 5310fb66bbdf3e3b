import { overlapOf, type TokenRange, catalogShardId, type ShardMap } from '@themisdb/sharding';
import {
  wholeRing,
  idempotencyToken,
  type Placement,
  type ShardWriteSet,
  type Timestamp,
  keyBytes,
  keyText,
  type StagedShare,
} from '@themisdb/storage';
import { collectionOfKey, encodeStep, type SchemaStep } from '@themisdb/storage/catalog';
import {
  coversRanges,
  onShard,
  space,
  spaceOf,
  textOnShard,
  type KeyText,
  type TextRange,
  type ChangeRecord,
} from '@themisdb/storage/format';
import { bufferedEvents } from '@themisdb/storage/commit';
import { type EntryWrite, type RecordWrite } from '@themisdb/storage/participant';
import { type PointWrites } from '@themisdb/storage/series';
import { type TransactionState } from '../state.ts';
import { eventsCollectionId } from '@themisdb/storage/changes';
import type { DistributedView } from '../../read/distributed-view.ts';
import { listsOf, partsOf } from '../../read/shard-reads.ts';
import { ownersOfHomes } from '../../schema/owners-of-homes.ts';

interface Draft extends ShardWriteSet {
  reads: { readonly keys: KeyText[]; readonly ranges: TextRange[] } | undefined;
  readonly guards: KeyText[];
  readonly records: RecordWrite[];
  readonly entries: EntryWrite[];
  readonly idempotencyRecords: ShardWriteSet['idempotencyRecords'][number][];
  readonly points: PointWrites[];
  readonly definitions: Uint8Array[];
  absent?: Uint8Array[];
  staged?: StagedShare[];
  events?: ChangeRecord[];
  locking?: ShardWriteSet['locking'];
  schemaStep?: Uint8Array;
  ringRanges: ShardWriteSet['ringRanges'];
}

/** The schema changes of a transaction. */
export interface Publication {
  readonly step: SchemaStep;
  /** False if the step only creates collections, of which other shards learn with their first write, unless they own their home. */
  readonly isEverywhere: boolean;
}

/** The parts of a commit beyond the transaction's reads and writes. */
export interface CommitExtras {
  /** By shard, the grants of the locks on which the transaction relies. */
  readonly grants: ReadonlyMap<number, number>;
  /** The grant of the session's advisory locks, which are on shard 1. */
  readonly advisoryGrant?: number | undefined;
  readonly isPessimistic: boolean;
  readonly publication?: Publication | undefined;
}

export interface SplitDeps {
  readonly after: Timestamp;
  readonly map: ShardMap;
  readonly extras: CommitExtras | undefined;
  readonly placement: Placement | undefined;
  /** Whether a shard is known to have the definition of a collection. */
  hasDefinition(shard: number, collectionId: number): boolean;
}

/** Divides a transaction into the write set of each shard that it has read, written or locked. */
export function splitByShard(
  view: DistributedView,
  state: TransactionState,
  { after, map, extras, hasDefinition, placement }: SplitDeps,
): ReadonlyMap<number, ShardWriteSet> {
  const drafts = new Map<number, Draft>();
  const at = (shard: number): Draft => {
    let draft = drafts.get(shard);
    if (draft === undefined) drafts.set(shard, (draft = emptyDraft(view, state, shard, after)));
    return draft;
  };
  const ownerOfKey = (key: Uint8Array): number => view.shardOfKey(key);

  const { publication } = extras ?? {};
  // The transaction may have dropped a collection or an index after writing to it.
  const isGone = (key: Uint8Array): boolean => {
    const id = view.useKey(key);
    return publication !== undefined && (id === undefined || view.catalog.byId(id) === undefined);
  };
  state.writes.buffer.records.forEach(({ key, committed, parts: { body } }) => {
    if ((committed === undefined && body === undefined) || isGone(key)) return;
    const shard = ownerOfKey(key);
    at(shard).records.push({ key: onShard(key, shard), body, committed: committed?.envelope });
  });
  state.writes.buffer.entries.forEach(({ key, value, existed }) => {
    if ((value === undefined && !existed) || isGone(key)) return;
    const shard = ownerOfKey(key);
    at(shard).entries.push({ key: onShard(key, shard), value, existed });
  });
  for (const { record, key } of bufferedEvents(state.writes.buffer))
    (at(key === undefined ? 1 : ownerOfKey(key)).events ??= []).push(record);
  if (state.hasLayers) addLayers(view, state, at);
  for (const { recordKey, ...rest } of state.writes.points?.parts() ?? []) {
    if (isGone(recordKey)) continue;
    const shard = ownerOfKey(recordKey);
    at(shard).points.push({ recordKey: onShard(recordKey, shard), ...rest });
  }
  for (const entry of state.writes.idempotencyRecords) {
    const [key, { fingerprint, redactedBody, mayQuoteAnyShard }] = entry;
    const shard = view.shardOf(idempotencyToken(key));
    const isRedacted =
      placement !== undefined &&
      redactedBody !== undefined &&
      (mayQuoteAnyShard === true ? map.shards : [...drafts.keys(), ...shardsReadBy(view)]).some(
        (from) => !placement.mayCopy(from, shard),
      );
    at(shard).idempotencyRecords.push(
      isRedacted ? [key, { fingerprint, body: redactedBody }] : entry,
    );
  }
  if (drafts.size === 0 && publication === undefined) return drafts;
  for (const key of view.absent ?? []) {
    // The write that wanted the value may have failed for another reason.
    if (
      spaceOf(key) === space.placed &&
      state.writes.buffer.entries.get(keyText(key)) === undefined
    )
      continue;
    const shard = ownerOfKey(key);
    (at(shard).absent ??= []).push(onShard(key, shard));
  }
  for (const [shard, draft] of drafts)
    addDefinitions(view, draft, (id) => hasDefinition(shard, id));

  if (publication !== undefined) {
    const schemaStep = encodeStep(publication.step);
    for (const shard of [1, ...drafts.keys()]) at(shard).schemaStep = schemaStep;
    for (const shard of publication.isEverywhere
      ? map.shards
      : ownersOfHomes(map, publication.step))
      Object.assign(at(shard), { schemaStep, ringRanges: map.rangesOf(shard) });
  }
  const writesRows = [...drafts.values()].some(
    ({ records, points, staged }) => records.length + points.length > 0 || staged !== undefined,
  );
  addReads(view, state, at);
  for (const shard of extras?.grants.keys() ?? []) at(shard);
  if (extras?.advisoryGrant !== undefined) at(1);
  // A shard that gets no row, at most index entries, cannot tell otherwise that the reads are those of a writer.
  for (const [shard, draft] of drafts)
    if (extras !== undefined || (writesRows && draft.records.length === 0))
      draft.locking = {
        isPessimistic: extras?.isPessimistic ?? false,
        grant: extras?.grants.get(shard),
        advisoryGrant: shard === catalogShardId ? extras?.advisoryGrant : undefined,
      };
  return drafts;
}

/** Adds the staged layers, without the collections and indexes that the transaction has dropped since. */
function addLayers(
  view: DistributedView,
  { layers }: TransactionState,
  at: (shard: number) => Draft,
): void {
  const { catalog } = view;
  for (const { collectionId, areas } of layers) {
    const hasRows = collectionId !== eventsCollectionId;
    if (hasRows) view.use(collectionId);
    if (hasRows && catalog.byId(collectionId) === undefined) continue;
    for (const area of areas) {
      const share = area.share(collectionId);
      const parts = share.parts.filter(
        (part) =>
          (part.space !== space.index && part.space !== space.placed) ||
          catalog.indexById(part.owner) !== undefined,
      );
      if (parts.length > 0) (at(area.keys.shard).staged ??= []).push({ ...share, parts });
    }
  }
}

/** Adds the reads that the shards have to validate. */
function addReads(
  view: DistributedView,
  state: TransactionState,
  at: (shard: number) => Draft,
): void {
  const ownerOfKey = (key: Uint8Array): number => view.shardOfKey(key);
  for (const text of state.reads.guards) {
    const shard = ownerOfKey(keyBytes(text));
    at(shard).guards.push(textOnShard(text, shard));
  }
  const { fixed, catalog } = view;
  if (fixed === undefined) {
    // Each shard was read at a different timestamp, so reads from several shards need not be consistent with
    // each other. They must be validated at commit, whatever the isolation level.
    if (state.reads.validated !== undefined || view.reads.size > 1)
      for (const [shard, reads] of view.reads) at(shard).reads = listsOf(reads);
    return;
  }
  const readsAt = (shard: number): NonNullable<Draft['reads']> =>
    (at(shard).reads ??= { keys: [], ranges: [] });
  state.reads.validated?.forEach(
    (text) => {
      const shard = ownerOfKey(keyBytes(text));
      readsAt(shard).keys.push(textOnShard(text, shard));
    },
    (range) => {
      const gte = keyBytes(range.gte);
      const id = collectionOfKey(catalog, gte);
      const { map } = view.serving(id).fixed ?? { map: state.deps.map() };
      const holders = view.holdersOf(map, id);
      for (const { shard, ...part } of partsOf(catalog, map, range)) {
        if (!holders.includes(shard)) continue;
        readsAt(shard).ranges.push(part);
        // A shard that takes over some rows of such a table would not be asked for its index entries.
        if (spaceOf(gte) === space.index && view.ringOf(id) !== wholeRing)
          mustStillOwn(at(shard), map.rangesOf(shard), view.ringOf(id));
      }
    },
  );
}

function mustStillOwn(
  draft: Draft,
  owned: readonly TokenRange[],
  wanted: readonly TokenRange[],
): void {
  const parts = owned.flatMap((range) => wanted.flatMap((each) => overlapOf(range, each) ?? []));
  if (!coversRanges(draft.ringRanges, parts)) draft.ringRanges = [...draft.ringRanges, ...parts];
}

/**
 * Adds the collection definitions that a shard may lack. A collection is created only on shard 1, so the
 * first write to any other shard must include its definition.
 */
function addDefinitions(
  view: DistributedView,
  draft: Draft,
  isKnown: (id: number) => boolean,
): void {
  for (const [id, version] of view.schema)
    if (version === 1 && !isKnown(id))
      draft.definitions.push(
        encodeStep({ type: 'collection', entry: view.committedCatalog.entry(id)! }),
      );
}

function emptyDraft(
  view: DistributedView,
  state: TransactionState,
  shard: number,
  after: Timestamp,
): Draft {
  return {
    since: view.since(shard),
    reads: undefined,
    guards: [],
    ignoresLocksOnReads: state.ignoresLocksOnReads,
    records: [],
    entries: [],
    idempotencyRecords: [],
    points: [],
    schema: view.schema,
    definitions: [],
    ringRanges: [],
    after,
  };
}

/** A snapshot does not record its reads, so it counts with all shards if it may have read the rows of a tenant. */
function shardsReadBy({ reads, fixed, schema, catalog }: DistributedView): number[] {
  const hasTenants = [...schema.keys()].some((id) => catalog.byId(id)?.shardKey !== undefined);
  return [...reads.keys(), ...(hasTenants ? (fixed?.map.shards ?? []) : [])];
}
