import { ByteReader, ByteWriter, merge, pooledBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { catalogShardId, overlapOf, rangesOfUndivided, type TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import {
  catalogAfter,
  catalogAfterAll,
  changesOfStep,
  decodeStep,
  type SchemaStep,
} from '../catalog/schema-step.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import { CommandWriter } from '../format/command.ts';
import {
  idAtEnd,
  isDefinitionKey,
  keyBytes,
  textRangeOf,
  type TextRange,
  metaName,
} from '../format/keys.ts';
import { hasToken, ownsStill, withoutRange } from '../format/owned-ranges.ts';
import type { BuiltCommand, CommitPosition, Proposal } from '../mvcc/shard-state.ts';
import { EffectsWriter, type CommitTimestamps } from '../commit/effects-writer.ts';
import { Validation, type Effects, type Locks } from '../commit/validation.ts';
import { kindOfWriteSet } from './commit-kind.ts';
import type { ParticipantContext } from './context.ts';
import {
  mustKeepRows,
  followsCatalog,
  mustMatchSchema,
  mustOwnWriteSet,
  ownedIn,
  schemaChanged,
} from './preconditions.ts';
import { Prepared, type Decision } from './prepared-transactions.ts';
import { appliedCommand } from './recent-states.ts';
import { definitionsKey, SchemaWriter } from './schema-writer.ts';
import {
  buildTransfer,
  decodeTransfer,
  locksOfTransfer,
  mustHaveArrivedIntact,
  mustOwnStill,
  rangeGivenBy,
} from './transfer.ts';
import {
  effectsOf,
  encodeWriteSet,
  sinceWithoutReads,
  writesAnything,
  type ShardWriteSet,
} from './write-set.ts';
import { isEntitySpace } from '../format/regions.ts';
import { recordSharedCommit } from './shared-commits.ts';
import { timestampBytes } from '../format/timestamp.ts';
import { ringTokenOfKey } from '../catalog/key-placement.ts';

// The log commands of one-phase and two-phase commit.

const commandOverhead = 1024;

type Built = Omit<BuiltCommand, 'command'>;

/** A write set that has passed validation. */
interface Validated {
  readonly effects: Effects;
  /** The definitions that the shard must add before it applies the write set. */
  readonly missing: readonly SchemaStep[];
  /** See `Prepared.leaving`. */
  readonly leaving?: Prepared['leaving'];
}

/**
 * Checks a write set against all commands built so far, and against the locks of prepared write sets.
 * @throws WRITE_CONFLICT
 */
export function validateWriteSet(context: ParticipantContext, writeSet: ShardWriteSet): Validated {
  const { pipeline, prepared, keys } = context;
  mustHaveReadHere(context, writeSet);
  const owned = ownedIn(context, pipeline.catalog);
  if (writeSet.transfer !== undefined) {
    const transfer = decodeTransfer(writeSet.transfer);
    mustOwnStill(transfer, owned);
    mustHaveArrivedIntact(transfer);
    if (!ownsStill(transfer.before, transfer.after)) context.staging.mustBeUnused(writeSet.staged);
  }
  for (const { id } of writeSet.staged ?? []) context.staging.mustHave(id);
  const leaving = prepared.near([]).flatMap((entry) => rangeGivenBy(entry.writeSet) ?? []);
  const missing = missingDefinitions(pipeline.catalog, writeSet);
  const catalog = catalogAfterAll(pipeline.catalog, missing);
  mustOwnWriteSet(leaving.reduce(withoutRange, owned), catalog, writeSet);
  // A shard that owns no range hears of no schema change. It takes part only to confirm a table lock.
  if (owned.length > 0 || keys.shard === catalogShardId || writeSet.transfer !== undefined)
    mustMatchSchema(catalog, writeSet.schema);
  const { schemaStep } = writeSet;
  const step = schemaStep && decodeStep(schemaStep);
  if (step !== undefined && !followsCatalog(catalog, step, keys.shard)) throw schemaChanged();
  if (step !== undefined) mustKeepRows(owned, catalog, step);
  if (step?.type === 'transaction' && step.empty.some((id) => context.counters.get(id) > 0))
    throw themisError('WRITE_CONFLICT', {
      message:
        'a table that was empty has received rows during its change; run the transaction again',
    });
  const effects = effectsOf(withStep(catalog, writeSet), writeSet);
  const locks =
    metadataLocks(context, writeSet) ??
    (missing.length > 0 ? { keys: [definitionsKey(keys)], ranges: [] } : undefined);
  new Validation(context, locks === undefined ? effects : { ...effects, locks }).run();
  // Locks do not move with their rows.
  const given = rangeGivenBy(writeSet);
  if (given !== undefined) context.locks.revoke((key) => protects(keyBytes(key), given, catalog));
  return { effects, missing };
}

/** Whether the lock on a key stands for data in a ring range. A table that is not divided may be locked on this shard alone. */
function protects(key: Uint8Array, range: TokenRange, catalog: CatalogView): boolean {
  if (!isDefinitionKey(key)) return hasToken([range], ringTokenOfKey(catalog, key) ?? -1n);
  const table = catalog.byId(idAtEnd(key));
  return (table && rangesOfUndivided(table))?.some((own) => overlapOf(own, range)) === true;
}

/**
 * A deposed leader can receive a write set that was read from its successor. `since` then names an entry of another
 * log, so validation would compare the write set with a state from which it was not derived.
 */
export function mustHaveReadHere({ views }: ParticipantContext, writeSet: ShardWriteSet): void {
  const { since } = writeSet;
  if (since > views.current.index && since !== sinceWithoutReads && writesAnything(writeSet))
    throw themisError('WRITE_CONFLICT', {
      message: 'the transaction has read from a newer leader; run it again',
    });
}

/** Returns the catalog to which the writes of a write set refer. */
function withStep(
  catalog: CatalogView,
  { schemaStep, records, entries }: ShardWriteSet,
): CatalogView {
  const isNeeded = schemaStep !== undefined && records.length + entries.length > 0;
  return isNeeded ? catalogAfter(catalog, decodeStep(schemaStep)) : catalog;
}

/**
 * Returns the collection definitions in a write set that this shard lacks. For a range move, this includes
 * newer versions of definitions that the shard has, because a shard that owns no data is not told about
 * schema changes.
 */
function missingDefinitions(catalog: CatalogView, writeSet: ShardWriteSet): readonly SchemaStep[] {
  return writeSet.definitions.map(decodeStep).filter((step) => {
    if (step.type === 'forgotten') return catalog.forgotten.with(step.pages) !== catalog.forgotten;
    if (step.type !== 'collection') return true;
    const { id, schemaVersion } = step.entry.info;
    // A dropped collection can return with its retained rows, and is then forgotten again.
    if (!step.entry.isDropped && catalog.forgotten.has(id)) return false;
    const known = catalog.entry(id)?.info.schemaVersion ?? 0;
    return writeSet.transfer === undefined ? known === 0 : known < schemaVersion;
  });
}

/** Returns the keys that a schema change, a load or a range move locks. */
export function metadataLocks(
  context: ParticipantContext,
  { schemaStep, transfer, staged }: ShardWriteSet,
): Locks | undefined {
  if (transfer !== undefined) return locksOfTransfer(context, decodeTransfer(transfer));
  const locks = schemaStep && new SchemaWriter(context).locksOf(decodeStep(schemaStep));
  if (staged === undefined) return locks;
  return {
    keys: locks?.keys ?? [],
    ranges: [...(locks?.ranges ?? []), ...linkedRanges(context, staged)],
  };
}

/** For validation, a link writes all of its regions. */
function linkedRanges(
  { keys }: ParticipantContext,
  staged: ShardWriteSet['staged'] = [],
): TextRange[] {
  return staged.flatMap(({ parts }) =>
    parts
      .filter(({ space }) => isEntitySpace(space))
      .map(({ space, owner }) => textRangeOf(keys.owned(space, owner))),
  );
}

/** Adds the writes of a write set to a command, after the definitions that it needs. */
function applyWriteSet(
  context: ParticipantContext,
  command: CommandWriter,
  writeSet: ShardWriteSet,
  { effects, missing, leaving }: Validated,
  at: CommitTimestamps,
): Built {
  const { version } = at;
  const schema = new SchemaWriter(context);
  const { catalog, written } = schema.addDefinitions(command, missing);
  if (writeSet.transfer !== undefined) {
    const decoded = decodeTransfer(writeSet.transfer);
    const counts = leaving?.map(([id, count]) => [id, -count] as const) ?? decoded.counts;
    const transfer = { ...decoded, counts };
    const base = catalog ?? context.pipeline.catalog;
    const built = buildTransfer(context, command, transfer, { version, catalog: base });
    return { ...built, written: [...written, ...built.written], version };
  }
  const writer = new EffectsWriter(context, effects);
  if (writeSet.schemaStep !== undefined) {
    const step = decodeStep(writeSet.schemaStep);
    const changed = schema.build(command, step, at, catalog);
    const built = writer.write(command, at, changesOfStep(writeSet.schemaStep));
    return {
      ...changed,
      ranges: [...(changed.ranges ?? []), ...linkedRanges(context, writeSet.staged)],
      written: [...written, ...changed.written, ...built.written],
      counts: effects.counts,
      version,
      undo: () => [built, changed].forEach(({ undo }) => undo?.()),
      applied: (position) => {
        changed.applied?.(position);
        writer.applied();
      },
    };
  }
  const built = writer.write(command, at);
  return {
    written: written.length === 0 ? built.written : [...written, ...built.written],
    undo: built.undo,
    ...(writeSet.staged && { ranges: linkedRanges(context, writeSet.staged) }),
    catalog,
    counts: effects.counts,
    version,
    applied: () => writer.applied(),
  };
}

/** The commit decision that a command of the primary shard records. */
export interface Deciding {
  readonly id: string;
  readonly others: readonly number[];
}

/** Completes a command, and adds the decision if other participants have to learn it. */
function finishCommand(
  { keys, prepared }: ParticipantContext,
  command: CommandWriter,
  built: Built,
  deciding: Deciding | undefined,
): BuiltCommand {
  if (deciding === undefined || deciding.others.length === 0)
    return merge(built, { command: command.finish() });
  const decision = { version: built.version!, others: deciding.others };
  command.put(keys.transaction('decided', deciding.id), encodeDecision(decision));
  return merge(built, {
    command: command.finish(),
    applied: (position: CommitPosition) => {
      prepared.decisions.set(deciding.id, decision);
      built.applied?.(position);
    },
  });
}

/** Validates and applies a write set in one command: a one-phase commit, or a commit decision. */
export function commitProposal(
  context: ParticipantContext,
  writeSet: ShardWriteSet,
  deciding?: Deciding,
): Proposal {
  const sizeHint = sizeOfWriteSet(writeSet) + commandOverhead;
  const build = (timestamp: Timestamp): BuiltCommand => {
    assert(timestamp > writeSet.after, 'a version is above the timestamps that it depends on');
    const validated = validateWriteSet(context, writeSet);
    const command = new CommandWriter(timestamp, sizeHint);
    const at = { timestamp, version: timestamp };
    const built = applyWriteSet(context, command, writeSet, validated, at);
    if (deciding !== undefined)
      recordSharedCommit(context.keys, command, writeSet, { others: deciding.others, timestamp });
    const finished = finishCommand(context, command, built, deciding);
    return deciding === undefined
      ? context.locks.releaseWith(finished, validated.effects, timestamp)
      : finished;
  };
  return {
    sizeHint,
    build,
    pace: context.locks.paceOf(writeSet.locking),
    kind: () => kindOfWriteSet(context.pipeline.catalog, writeSet),
  };
}

/** Validates a write set, stores it and takes its locks. */
export function prepareProposal(
  context: ParticipantContext,
  given: Pick<Prepared, 'id' | 'primaryShard'>,
  writeSet: ShardWriteSet,
): Proposal {
  const { keys, prepared } = context;
  const bytes = encodeWriteSet(writeSet);
  const sizeHint = bytes.length + commandOverhead;
  const build = (timestamp: Timestamp): BuiltCommand => {
    if (prepared.get(given.id) !== undefined)
      throw themisError('WRITE_CONFLICT', {
        message: `transaction ${given.id} was already prepared; run it again`,
      });
    const { missing } = validateWriteSet(context, writeSet);
    const command = new CommandWriter(timestamp, sizeHint);
    // The definitions were already committed on shard 1, so they are kept even if this transaction aborts.
    const definitions = new SchemaWriter(context).addDefinitions(command, missing);
    const entry = new Prepared(merge(given, { bytes, prepareTimestamp: timestamp }), writeSet);
    command.put(keys.transaction('prepared', entry.id), encodePrepared(entry));
    prepared.add(entry);
    return merge(definitions, { command: command.finish(), undo: () => prepared.remove(entry.id) });
  };
  return { sizeHint, build, kind: () => kindOfWriteSet(context.pipeline.catalog, writeSet) };
}

/**
 * Applies a prepared write set at `version` and releases its locks. If no version is given, aborts the
 * write set instead.
 */
export function endProposal(
  context: ParticipantContext,
  entry: Prepared,
  version: Timestamp | undefined,
  deciding?: Deciding,
): Proposal {
  const { keys, prepared, pipeline } = context;
  const sizeHint = sizeOfWriteSet(entry.writeSet) + commandOverhead;
  const apply = (command: CommandWriter, timestamp: Timestamp): Built => {
    if (version === undefined) return { written: [] };
    assert(version >= entry.prepareTimestamp, 'a version is not below a prepare timestamp');
    const others = deciding?.others ?? [entry.primaryShard];
    recordSharedCommit(keys, command, entry.writeSet, { others, timestamp });
    const validated = {
      effects: effectsOf(withStep(pipeline.catalog, entry.writeSet), entry.writeSet),
      missing: [],
      leaving: entry.leaving,
    };
    const built = applyWriteSet(context, command, entry.writeSet, validated, {
      timestamp,
      version,
    });
    // A follower takes the version from the change log, which has nothing about unique values and global index entries.
    if (entry.writeSet.records.length === 0 && entry.writeSet.entries.length > 0) {
      command.put(keys.meta(metaName.commitVersion), timestampBytes(version));
      command.delete(keys.meta(metaName.commitVersion));
    }
    return built;
  };
  const build = (timestamp: Timestamp): BuiltCommand => {
    assert(entry.isLocking, 'a prepared write set ends once');
    const command = new CommandWriter(timestamp, sizeHint);
    command.delete(keys.transaction('prepared', entry.id));
    const built = finishCommand(context, command, apply(command, timestamp), deciding);
    entry.isLocking = false;
    return {
      ...built,
      undo: () => {
        entry.isLocking = true;
        built.undo?.();
      },
      applied: (position) => {
        built.applied?.(position);
        const result = version === undefined ? 'aborted' : appliedCommand(keys, built, position);
        prepared.remove(entry.id, result);
      },
    };
  };
  // The client already has its response, unless this command is the decision.
  const isLazy =
    version !== undefined && deciding === undefined && !entry.changesMetadata && !entry.isAwaited;
  return { sizeHint, build, pace: isLazy ? 'lazy' : 'batched' };
}

/** Estimates the bytes of the command that applies a write set. */
function sizeOfWriteSet({ records, entries, points, definitions, ...rest }: ShardWriteSet): number {
  let bytes = (rest.schemaStep?.length ?? 0) + 2 * (rest.transfer?.length ?? 0);
  for (const { body, committed } of records)
    bytes += 150 + (body?.length ?? 0) + (committed?.length ?? 0);
  for (const { key, value } of entries) bytes += 8 + key.length + (value?.length ?? 0);
  for (const { blocks } of points)
    for (const block of blocks) bytes += 140 + 2 * block.bytes.length;
  for (const { parts } of rest.staged ?? []) bytes += 1200 * parts.length;
  for (const step of definitions) bytes += 32 + step.length;
  return bytes;
}

/** `[prepare timestamp u64][primary shard u32][write set]`. */
function encodePrepared({ prepareTimestamp, primaryShard, bytes }: Prepared): Uint8Array {
  const out = new ByteWriter(pooledBytes(bytes.length + 12));
  out.u64(prepareTimestamp);
  out.u32(primaryShard);
  out.raw(bytes);
  return out.subarray();
}

export function decodePrepared(id: string, stored: Uint8Array): Prepared {
  const primaryShard = new ByteReader(stored.subarray(8)).u32();
  return new Prepared({
    id,
    prepareTimestamp: getU64(stored, 0),
    primaryShard,
    bytes: stored.subarray(12),
  });
}

/** `[version u64]`, then each shard as u32. */
function encodeDecision({ version, others }: Decision): Uint8Array {
  const out = new ByteWriter(8 + 4 * others.length);
  out.u64(version);
  for (const shard of others) out.u32(shard);
  return out.slice();
}

export function decodeDecision(stored: Uint8Array): Decision {
  const from = new ByteReader(stored.subarray(8));
  const others: number[] = [];
  while (!from.isAtEnd) others.push(from.u32());
  return { version: getU64(stored, 0), others };
}
