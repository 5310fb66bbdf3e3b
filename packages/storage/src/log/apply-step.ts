import { type Timestamp } from '../contract/transaction.ts';
import { assert } from '@themisdb/base/shared-state';
import type { KvWrite } from '@themisdb/kv';
import type { CatalogView } from '../catalog/catalog.ts';
import type { LastChange } from '../changes/change-log.ts';
import type { AppliedPosition, LogEntry } from '../contract/command-log.ts';
import { operationsOf, putOfChanges, timestampOfCommand } from '../format/command.ts';
import { isMeta, metaName, space, spaceOf } from '../format/keys.ts';
import type { AppliedCommand } from '../participant/recent-states.ts';
import { encodeApplied } from './applied.ts';
import type { StoreContext } from './context.ts';
import type { PartCollector } from './entries.ts';
import { forMirrors } from './mirrored-entries.ts';
import type { Proposals, Proposed } from './proposals.ts';
import { ReplicatedEffects } from './replicated-effects.ts';
import { decodeOwnership, type Ownership } from '../format/owned-ranges.ts';
import { hasFeedChange } from '../format/change-codec.ts';

/** Collects the engine writes of one `apply` call, and the updates to memory that follow them. */
export class ApplyStep {
  readonly operations: KvWrite[] = [];
  /** The commits in this batch that this replica proposed. */
  readonly own: Proposed[] = [];
  /** The commands that another replica built. */
  readonly decoded: AppliedCommand[] = [];
  /** The entries for mirrors, each with a whole command. Undefined unless the engine can have mirrors. */
  readonly mirrored: LogEntry[] | undefined;
  applied: AppliedPosition;
  catalog: CatalogView;
  /** The catalog changes in this batch, by log index. */
  readonly catalogs: { readonly index: number; readonly catalog: CatalogView }[] = [];
  /** The change of ownership that ends this batch, if there is one. */
  ownership: Ownership | undefined;
  lastChange: LastChange | undefined;
  membership: Uint8Array | undefined;
  bytes = 0;
  commands = 0;
  readonly #context: StoreContext;
  readonly #replicated: ReplicatedEffects;

  constructor(context: StoreContext, applied: AppliedPosition) {
    this.#context = context;
    this.applied = applied;
    this.mirrored = context.engine.mirrors && [];
    this.catalog = context.views.current.catalog;
    this.#replicated = new ReplicatedEffects(context);
  }

  /** The value of the last handover in this batch, if there is one. */
  get handover(): Uint8Array | undefined {
    return this.#replicated.handover;
  }

  add(entry: LogEntry, proposals: Proposals, parts: PartCollector): void {
    assert(
      entry.index > this.applied.index,
      'invariant 5 of the pipeline: each entry is applied once',
    );
    if (entry.membership !== undefined) this.membership = entry.membership;
    const firstWrite = this.operations.length;
    const own = proposals.take(entry);
    const payload = own === undefined ? parts.add(entry.data) : own.built.command.payload;
    if (own !== undefined) this.#addOwn(own, parts);
    else if (payload !== undefined) this.#addBytes(entry, payload);
    if (entry.path !== undefined) this.#setPath(entry.path);
    // Do not advance the applied index in the middle of a multi-part command, so that replay after a
    // restart begins at its first part.
    if (parts.isOpen) return;
    const { index, term, membership } = entry;
    this.mirrored?.push({
      index,
      term,
      data: payload && forMirrors(payload, this.operations.slice(firstWrite)),
      membership,
    });
    this.applied = { index, term, timestamp: this.applied.timestamp };
  }

  /** Completes the batch with the applied position, so that both are written atomically. */
  finish(): void {
    const { keys } = this.#context;
    if (this.membership !== undefined)
      this.operations.push({
        type: 'put',
        key: keys.meta(metaName.membership),
        value: this.membership,
      });
    const value = encodeApplied(this.applied);
    this.operations.push({ type: 'put', key: keys.meta(metaName.applied), value });
  }

  /** Updates memory. Call this after the engine write. */
  publish(): void {
    this.#replicated.publish();
    for (const each of this.own) each.built.applied?.(each);
  }

  #addOwn(own: Proposed, parts: PartCollector): void {
    parts.clear();
    const { built, index, timestamp } = own;
    const { operations, changes } = built.command;
    for (let i = 0; i < operations.length; i++) this.operations.push(operations[i]!);
    if (changes !== undefined) this.#addChanges(own, changes);
    if (built.catalog !== undefined) this.#setCatalog(index, built.catalog);
    this.own.push(own);
    this.commands++;
    assert(timestamp > this.applied.timestamp, 'timestamps rise from command to command');
    this.#setTimestamp(timestamp);
  }

  /**
   * Handles a command that must be decoded from its bytes, because another replica has built it. That includes an own
   * command of several parts, if this replica has lost leadership before the last part.
   */
  #addBytes(entry: LogEntry, payload: Uint8Array): void {
    const { keys, clock } = this.#context;
    const timestamp = timestampOfCommand(payload);
    const operations = operationsOf(payload, entry.index, keys);
    for (let i = 0; i < operations.length; i++) this.operations.push(operations[i]!);
    const { index } = entry;
    const noted = this.#replicated.note({ index, timestamp }, operations, this.catalog);
    this.#setCatalog(index, noted.catalog);
    this.decoded.push(noted.command);
    if (operations.some(isChange)) this.lastChange = { timestamp };
    clock.observe(timestamp);
    this.bytes += payload.length;
    this.commands++;
    this.#setTimestamp(timestamp);
  }

  #setPath(path: string): void {
    const write = this.operations.pop();
    assert(write?.type === 'ingest', 'an entry with a path ingests a file');
    this.operations.push({ ...write, path });
  }

  #setTimestamp(timestamp: Timestamp): void {
    const { index, term } = this.applied;
    this.applied = { index, term, timestamp };
  }

  #setCatalog(index: number, catalog: CatalogView): void {
    if (catalog === this.catalog) return;
    if (catalog.owned !== this.catalog.owned) this.ownership = this.#ownershipWritten();
    this.catalog = catalog;
    this.catalogs.push({ index, catalog });
  }

  #ownershipWritten(): Ownership | undefined {
    const put = this.operations.findLast(
      (each) => each.type === 'put' && isMeta(each.key, metaName.ownedRanges),
    );
    return put?.type === 'put' ? decodeOwnership(put.value) : undefined;
  }

  #addChanges({ index, timestamp }: Proposed, changes: Uint8Array): void {
    this.operations.push(putOfChanges(this.#context.keys, index, changes));
    if (hasFeedChange(changes)) this.lastChange = { timestamp };
  }
}

function isChange(operation: KvWrite): boolean {
  return (
    operation.type === 'put' &&
    spaceOf(operation.key) === space.change &&
    hasFeedChange(operation.value)
  );
}
