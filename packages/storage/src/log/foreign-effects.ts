import { getU32 } from '../codec/integers.ts';
import type { KvOperation } from '@themisdb/kv';
import { decodeAnalyzers } from '../catalog/analyzers.ts';
import { decodeEntry } from '../catalog/catalog-codec.ts';
import type { CatalogView } from '../catalog/catalog.ts';
import { decodeGraphs } from '../catalog/graphs.ts';
import { decodeNextIds } from '../catalog/stored-ids.ts';
import type { StoreContext } from '../context.ts';
import { keyText, metaName, ownerOf, space, spaceOf, transactionOf } from '../keys.ts';
import { decodeHorizon } from '../participant/horizon.ts';
import { decodeDecision, decodePrepared } from '../participant/proposals.ts';
import { isFresh } from '../series/keys.ts';
import { decodeOwnership } from '../transfer/owned.ts';
import { writtenBy } from '../transfer/transfer.ts';
import type { TextRange, Written } from '../transaction/recent-writes.ts';
import { decodeCount } from './counters.ts';
import { decodeRetained } from './retained.ts';

/** What a command changed, for the validation of later ones. */
interface Changed {
  readonly written: Written[];
  readonly ranges: TextRange[];
}

/**
 * Keeps memory in step with commands that another replica formed. Counts, catalog, pages, statistics and
 * recent writes follow from the operations of the command. For own commands this happens while they are
 * formed.
 */
export class ForeignEffects {
  readonly #context: StoreContext;
  readonly #after: (() => void)[] = [];

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** The catalog from this command on. Pages and recent writes change at once, the rest in `publish`. */
  note(index: number, operations: readonly KvOperation[], catalog: CatalogView): CatalogView {
    const written: Written[] = [];
    const ranges: TextRange[] = [];
    let current = catalog;
    for (const operation of operations) {
      if (operation.type === 'deleteRange') this.#noteRange(operation, ranges);
      else current = this.#noteKey(operation, { written, ranges }, current);
    }
    this.#context.recent.record(index, written, ranges);
    return current;
  }

  /** The changes of a command, if it has any. */
  changesOf(operations: readonly KvOperation[]): Uint8Array | undefined {
    for (const operation of operations)
      if (operation.type === 'put' && spaceOf(operation.key) === space.change)
        return operation.value;
    return undefined;
  }

  publish(): void {
    for (const run of this.#after) run();
  }

  #noteRange(
    { gte, lt }: { readonly gte: Uint8Array; readonly lt: Uint8Array },
    ranges: TextRange[],
  ): void {
    const { pages, statistics } = this.#context;
    const where = spaceOf(gte);
    if (where === space.record) pages.drop(ownerOf(gte));
    if (where === space.index) this.#after.push(() => statistics.drop(ownerOf(gte)));
    if (where === space.record || where === space.index)
      ranges.push({ gte: keyText(gte), lt: keyText(lt) });
  }

  #noteKey(
    operation: Exclude<KvOperation, { type: 'deleteRange' }>,
    into: Changed,
    catalog: CatalogView,
  ): CatalogView {
    const { written } = into;
    const { pages, presence, statistics } = this.#context;
    const { key } = operation;
    const where = spaceOf(key);
    if (where === space.txn) this.#noteTransaction(operation);
    if (where === space.meta && operation.type === 'put')
      return this.#noteMeta(key, operation.value, into, catalog);
    if (where === space.record) {
      pages.invalidate(ownerOf(key), key);
      presence.add(key);
      written.push(new WrittenKey(key));
    } else if (where === space.placed) {
      presence.add(key);
      written.push(new WrittenKey(key));
    } else if (where === space.index) {
      written.push(new WrittenKey(key));
      const change = operation.type === 'put' ? 1 : -1;
      this.#after.push(() => statistics.note(ownerOf(key), key, false, change));
    } else if (where === space.dedup) written.push(new WrittenKey(key));
    else if (operation.type === 'put' && isFresh(key)) written.push(new WrittenKey(key));
    return catalog;
  }

  /** Locks of prepared transactions are of use only to a leader, but whoever leads next has to know them. */
  #noteTransaction(operation: Exclude<KvOperation, { type: 'deleteRange' }>): void {
    const { prepared } = this.#context;
    const { kind, id } = transactionOf(operation.key);
    if (operation.type === 'delete')
      this.#after.push(() => {
        if (kind === 'prepared') prepared.remove(id);
        else prepared.decisions.delete(id);
      });
    else if (kind === 'prepared') prepared.add(decodePrepared(id, operation.value));
    else prepared.decisions.set(id, decodeDecision(operation.value));
  }

  #noteMeta(
    key: Uint8Array,
    value: Uint8Array,
    { written, ranges }: Changed,
    catalog: CatalogView,
  ): CatalogView {
    const { counters, memory, keys } = this.#context;
    const id = key.length > 9 ? getU32(key, key.length - 4) : 0;
    switch (String.fromCharCode(key[5]!)) {
      case metaName.collection:
        written.push(new WrittenKey(key));
        return catalog.with(decodeEntry(id, value));
      case metaName.graphs:
        return catalog.withNamed({ graphs: decodeGraphs(value) });
      case metaName.analyzers:
        return catalog.withNamed({ analyzers: decodeAnalyzers(value) });
      case metaName.ownedRanges: {
        const { owned, moved, addsOwner } = decodeOwnership(value);
        ranges.push(...writtenBy(keys, catalog, { range: moved, addsOwner }));
        return catalog.withOwned(owned);
      }
      case metaName.count:
        counters.set(id, decodeCount(value));
        break;
      case metaName.horizon:
        this.#context.clock.observe(decodeHorizon(value));
        break;
      case metaName.ids:
        this.#after.push(() => memory.setIds(decodeNextIds(value)));
        break;
      case metaName.retention:
        this.#after.push(() => memory.setRetained(decodeRetained(value)));
    }
    return catalog;
  }
}

/** A written key whose text is made only if somebody asks, which followers rarely do. */
class WrittenKey implements Written {
  readonly #key: Uint8Array;

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  get text(): Written['text'] {
    return keyText(this.#key);
  }
}
