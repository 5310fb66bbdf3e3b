import { isBulkWrite, type KvBatch, type KvOperation } from '@themisdb/kv';
import { decodeAnalyzers } from '../catalog/analyzers.ts';
import { decodeColocated, decodeEntry } from '../catalog/catalog-codec.ts';
import type { CatalogEntry, CatalogView } from '../catalog/catalog.ts';
import { decodeGraphs } from '../catalog/graphs.ts';
import { decodeNextIds } from '../catalog/stored-ids.ts';
import { versionOfChanges } from '../format/change-codec.ts';
import { getU32, getU64 } from '../format/codec/integers.ts';
import { decodeCount } from '../format/counters.ts';
import {
  idAtEnd,
  isMeta,
  keyText,
  metaName,
  ownerOf,
  space,
  spaceOf,
  textRangeOf,
  transactionOf,
  type TextRange,
} from '../format/keys.ts';
import { decodeOwnership } from '../format/owned-ranges.ts';
import { decodeRetained } from '../format/retained.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { CommitPosition } from '../mvcc/shard-state.ts';
import type { Prepared } from '../participant/prepared-transactions.ts';
import type { AppliedCommand } from '../participant/recent-states.ts';
import { decodeDecision, decodePrepared } from '../participant/proposals.ts';
import { decodeReadLimit } from '../participant/read-timestamp-limit.ts';
import { writtenBy } from '../participant/transfer.ts';
import { isFresh } from '../series/keys.ts';
import type { StoreContext } from './context.ts';
import type { LoggedWrite } from '../format/command.ts';
import { isEntitySpace } from '../format/regions.ts';
import type { Timestamp } from '../contract/transaction.ts';

/** The keys and ranges that a command wrote, for validating later commands. */
interface Changed {
  readonly written: Written[];
  readonly ranges: TextRange[];
  /** The change in the number of entities, by collection. */
  counts?: Map<number, number>;
  /** The prepared transaction that the command commits or aborts. */
  ended?: string;
}

const noCounts: ReadonlyMap<number, number> = new Map();

/**
 * Updates memory (counts, catalog, column cache, statistics and recent writes) from the operations of
 * commands that another replica built. Local commands do this while they are built.
 */
export class ReplicatedEffects {
  handover: Uint8Array | undefined;
  readonly #context: StoreContext;
  readonly #after: (() => void)[] = [];
  /** Definitions enter the catalog together, because a name can pass from one collection to another. */
  readonly #definitions: CatalogEntry[] = [];

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /**
   * Returns the catalog after the command, and the command as readers of earlier states need it. The column cache and
   * recent writes are updated now, and the rest in `publish`.
   */
  note(
    { index, timestamp }: CommitPosition,
    operations: readonly LoggedWrite[],
    catalog: CatalogView,
  ): { readonly catalog: CatalogView; readonly command: AppliedCommand } {
    const changed: Changed = { written: [], ranges: [] };
    const { written, ranges } = changed;
    let current = catalog;
    for (const operation of operations) {
      if (operation.type === 'deleteRange') this.#noteRange(operation, ranges);
      else if (isBulkWrite(operation)) {
        if (isEntitySpace(spaceOf(operation.region))) ranges.push(textRangeOf(operation.region));
      } else current = this.#noteKey(operation, changed, current);
    }
    this.#context.recent.record(index, written, ranges);
    current = this.#withDefinitions(current);
    const command = {
      index,
      timestamp,
      version: timestamp,
      operations: operations.some(isBulkWrite) ? operations.filter(isKeyWrite) : operations,
      counts: changed.counts ?? noCounts,
      hasUnlistedChanges: current !== catalog || ranges.length > 0,
    };
    return {
      catalog: current,
      command: changed.ended === undefined ? command : this.#noteEnd(changed.ended, command),
    };
  }

  /** Ends a prepared transaction. Returns its command with the version at which it has committed. */
  #noteEnd(id: string, command: AppliedCommand): AppliedCommand {
    const { prepared } = this.#context;
    const end = (result: NonNullable<Prepared['result']>): unknown =>
      this.#after.push(() => prepared.remove(id, result));
    if (command.operations.length === 1) {
      end('aborted');
      return command;
    }
    const version = versionOfCommit(command.operations);
    if (version !== undefined && !command.hasUnlistedChanges) {
      const committed = { ...command, version };
      end(committed);
      return committed;
    }
    // No state from before this command can be brought up to date, whatever its read timestamp.
    end('unknown');
    return { ...command, version: 0n, hasUnlistedChanges: true };
  }

  #withDefinitions(catalog: CatalogView): CatalogView {
    return this.#definitions.length === 0 ? catalog : catalog.with(this.#definitions.splice(0));
  }

  publish(): void {
    for (const run of this.#after) run();
  }

  #noteRange(
    { gte, lt }: { readonly gte: Uint8Array; readonly lt: Uint8Array },
    ranges: TextRange[],
  ): void {
    const { columns, statistics } = this.#context;
    const where = spaceOf(gte);
    if (where === space.record) columns.drop(ownerOf(gte));
    if (where === space.index) this.#after.push(() => statistics.drop(ownerOf(gte)));
    if (where === space.record || where === space.index || where === space.placed)
      ranges.push({ gte: keyText(gte), lt: keyText(lt) });
  }

  #noteKey(
    operation: Exclude<KvOperation, { type: 'deleteRange' }>,
    into: Changed,
    catalog: CatalogView,
  ): CatalogView {
    const { written } = into;
    const { columns, keyFilters, statistics } = this.#context;
    const { key } = operation;
    const where = spaceOf(key);
    if (where === space.txn) this.#noteTransaction(operation, into);
    if (where === space.meta && operation.type === 'put')
      return this.#noteMeta(key, operation.value, into, catalog);
    if (isMeta(key, metaName.collection))
      return this.#withDefinitions(catalog).without([idAtEnd(key)], []);
    if (where === space.history && operation.type === 'put') statistics.noteReplaced(ownerOf(key));
    if (where === space.record) {
      columns.invalidate(ownerOf(key), key);
      keyFilters.add(key);
      written.push(new WrittenKey(key));
    } else if (where === space.placed || where === space.dedup) {
      keyFilters.add(key);
      written.push(new WrittenKey(key));
    } else if (where === space.index) {
      written.push(new WrittenKey(key));
      const change = operation.type === 'put' ? 1 : -1;
      this.#after.push(() => statistics.note(ownerOf(key), key, false, change));
    } else if (operation.type === 'put' && isFresh(key)) written.push(new WrittenKey(key));
    return catalog;
  }

  /**
   * Only the leader uses the locks of prepared transactions, but followers track them in case they are
   * elected.
   */
  #noteTransaction(operation: Exclude<KvOperation, { type: 'deleteRange' }>, into: Changed): void {
    const { prepared } = this.#context;
    const { kind, id } = transactionOf(operation.key);
    if (operation.type === 'delete') {
      if (kind === 'prepared') into.ended = id;
      else this.#after.push(() => prepared.decisions.delete(id));
    } else if (kind === 'prepared') prepared.add(decodePrepared(id, operation.value));
    else prepared.decisions.set(id, decodeDecision(operation.value));
  }

  #noteMeta(key: Uint8Array, value: Uint8Array, into: Changed, catalog: CatalogView): CatalogView {
    const { written, ranges } = into;
    const { counters, ids, retained, keys } = this.#context;
    const id = key.length > 9 ? getU32(key, key.length - 4) : 0;
    switch (String.fromCharCode(key[5]!)) {
      case metaName.collection:
        written.push(new WrittenKey(key));
        this.#definitions.push(decodeEntry(id, value));
        break;
      case metaName.forgotten:
        return this.#withDefinitions(catalog).without([], [{ number: id, bits: value }]);
      case metaName.graphs:
        return catalog.withNamed({ graphs: decodeGraphs(value) });
      case metaName.analyzers:
        return catalog.withNamed({ analyzers: decodeAnalyzers(value) });
      case metaName.colocated:
        return catalog.withNamed({ colocated: decodeColocated(value) });
      case metaName.ownedRanges: {
        const { owned, moved, addsOwner } = decodeOwnership(value);
        const defined = this.#withDefinitions(catalog);
        ranges.push(...writtenBy(keys, defined, { range: moved, addsOwner }));
        written.push(new WrittenKey(key));
        return defined.withOwned(owned);
      }
      case metaName.count: {
        const count = decodeCount(value);
        const counts = (into.counts ??= new Map<number, number>());
        counts.set(id, (counts.get(id) ?? 0) + count - counters.get(id));
        counters.set(id, count);
        break;
      }
      case metaName.handover:
        this.handover = value;
        break;
      case metaName.readLimit:
        this.#context.clock.observe(decodeReadLimit(value));
        break;
      case metaName.ids:
        this.#after.push(() => ids.set(decodeNextIds(value)));
        break;
      case metaName.retention:
        this.#after.push(() => (retained.current = decodeRetained(value)));
    }
    return catalog;
  }
}

/** Returns the version at which a command commits a prepared transaction, if the command tells it. */
function versionOfCommit(operations: AppliedCommand['operations']): Timestamp | undefined {
  for (const operation of operations.toReversed()) {
    if (operation.type !== 'put') continue;
    if (spaceOf(operation.key) === space.change) return versionOfChanges(operation.value);
    if (isMeta(operation.key, metaName.commitVersion)) return getU64(operation.value, 0);
  }
  return undefined;
}

const isKeyWrite = (write: LoggedWrite): boolean => !isBulkWrite(write);

/** A written key whose text is computed on demand, because followers rarely need it. */
class WrittenKey implements Written {
  readonly #key: Uint8Array;

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  get text(): Written['text'] {
    return keyText(this.#key);
  }
}

/** Updates memory for the regions that a batch links, on every replica and before the batch is visible. */
export function noteLinks(
  { columns, keyFilters, statistics, counters }: StoreContext,
  batch: KvBatch,
): void {
  for (const write of batch) {
    if (write.type === 'put' && isMeta(write.key, metaName.linkedStatistics))
      statistics.merge(idAtEnd(write.key), write.value);
    if (!isBulkWrite(write)) continue;
    keyFilters.drop(spaceOf(write.region), ownerOf(write.region));
    if (spaceOf(write.region) === space.record) columns.drop(ownerOf(write.region));
    // A statement that was staged may have changed every row.
    if (spaceOf(write.region) === space.history)
      statistics.noteReplaced(ownerOf(write.region), counters.get(ownerOf(write.region)));
  }
}
