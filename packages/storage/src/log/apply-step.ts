import { assert, emptyBytes } from '@themisdb/base';
import type { KvOperation, KvWrite } from '@themisdb/kv';
import type { CatalogView } from '../catalog/catalog.ts';
import { changeCount, versionOfChanges } from '../changes/change-codec.ts';
import type { LastChange } from '../changes/change-log.ts';
import type { AppliedPlace, LogEntry } from '../contract/command-log.ts';
import type { StoreContext } from '../context.ts';
import { idAtEnd, isMeta, metaName } from '../keys.ts';
import type { AppliedCommand } from '../participant/recent-states.ts';
import { encodeApplied } from './applied.ts';
import { operationsOf, timestampOfCommand } from './command.ts';
import type { PartCollector } from './entries.ts';
import { ForeignEffects } from './foreign-effects.ts';
import type { Proposals, Proposed } from './proposals.ts';

/** Collects what one call of `apply` will do to the engine, and to memory after that. */
export class ApplyStep {
  readonly operations: KvWrite[] = [];
  /** Commits of this replica among the entries. */
  readonly own: Proposed[] = [];
  /** The same as `RecentStates` wants them; none where there is one shard. */
  readonly states: AppliedCommand[] = [];
  applied: AppliedPlace;
  catalog: CatalogView;
  /** Where it changed. */
  readonly catalogs: { readonly index: number; readonly catalog: CatalogView }[] = [];
  lastChange: LastChange | undefined;
  membership: Uint8Array | undefined;
  bytes = 0;
  commands = 0;
  readonly #context: StoreContext;
  readonly #foreign: ForeignEffects;

  constructor(context: StoreContext, applied: AppliedPlace) {
    this.#context = context;
    this.applied = applied;
    this.catalog = context.views.current.catalog;
    this.#foreign = new ForeignEffects(context);
  }

  add(entry: LogEntry, proposals: Proposals, parts: PartCollector): void {
    assert(entry.index > this.applied.index, 'an entry is applied once');
    if (entry.membership !== undefined) this.membership = entry.membership;
    const own = proposals.take(entry);
    if (own === undefined) this.#addBytes(entry, parts);
    else this.#addOwn(own, parts);
    // A command whose last part is missing is read again from its first part after a restart.
    if (parts.isOpen) return;
    const { index, term } = entry;
    this.applied = { index, term, timestamp: this.applied.timestamp };
  }

  /** Closes the batch: the applied place goes with the effects. */
  finish(): void {
    const { keys } = this.#context;
    this.#dropOverwrittenCounts();
    if (this.membership !== undefined)
      this.operations.push({
        type: 'put',
        key: keys.meta(metaName.membership),
        value: this.membership,
      });
    const value = encodeApplied(this.applied);
    this.operations.push({ type: 'put', key: keys.meta(metaName.applied), value });
  }

  /** Once the engine shows the new state. */
  publish(): void {
    this.#foreign.publish();
    for (const each of this.own) each.formed.applied?.(each);
  }

  /** Each insert writes the count of its collection, and the engine needs only the last of a batch. */
  #dropOverwrittenCounts(): void {
    const { operations } = this;
    const counted = new Set<number>();
    let first = operations.length;
    for (let i = first - 1; i >= 0; i--) {
      const operation = operations[i]!;
      if (operation.type === 'put' && isMeta(operation.key, metaName.count)) {
        if (counted.has(idAtEnd(operation.key))) continue;
        counted.add(idAtEnd(operation.key));
      }
      operations[--first] = operation;
    }
    operations.splice(0, first);
  }

  #addOwn(own: Proposed, parts: PartCollector): void {
    parts.clear();
    const { formed, index, timestamp } = own;
    const { operations, changes } = formed.command;
    for (const operation of operations) this.operations.push(operation);
    const told = changes === undefined ? [] : this.#addChanges(own, changes);
    if (this.#spans) this.states.push(stateOf(own, told));
    if (formed.catalog !== undefined) this.#setCatalog(index, formed.catalog);
    this.own.push(own);
    this.commands++;
    assert(timestamp > this.applied.timestamp, 'timestamps rise from command to command');
    this.applied = { ...this.applied, timestamp };
  }

  /**
   * Handles commands that another replica formed, and the parts of an own command before its last. If this
   * replica is deposed before the last part comes, the command belongs to another leader, and its bytes
   * are all there is.
   */
  #addBytes(entry: LogEntry, parts: PartCollector): void {
    const payload = parts.add(entry.data);
    if (payload === undefined) return;
    const { keys, clock } = this.#context;
    const timestamp = timestampOfCommand(payload);
    const operations = operationsOf(payload, entry.index, keys);
    for (const operation of operations) this.operations.push(operation);
    this.#setCatalog(entry.index, this.#foreign.note(entry.index, operations, this.catalog));
    const changes = this.#foreign.changesOf(operations);
    if (changes !== undefined && this.#spans)
      this.operations.push(this.#inOrder(entry.index, changes));
    if (changes !== undefined)
      this.lastChange = { index: entry.index, n: changeCount(changes) - 1, timestamp };
    clock.observe(timestamp);
    this.bytes += payload.length;
    this.commands++;
    this.applied = { ...this.applied, timestamp };
  }

  #setCatalog(index: number, catalog: CatalogView): void {
    if (catalog === this.catalog) return;
    this.catalog = catalog;
    this.catalogs.push({ index, catalog });
  }

  #addChanges({ index, timestamp }: Proposed, changes: Uint8Array): readonly KvOperation[] {
    const puts: KvOperation[] = [
      { type: 'put', key: this.#context.keys.change(index), value: changes },
    ];
    if (this.#spans) puts.push(this.#inOrder(index, changes));
    for (const put of puts) this.operations.push(put);
    this.lastChange = { index, n: changeCount(changes) - 1, timestamp };
    return puts;
  }

  /** Over several shards, changes are told in the order of versions, which is not quite that of the log. */
  #inOrder(index: number, changes: Uint8Array): KvOperation {
    const key = this.#context.keys.changeAt(versionOfChanges(changes), index);
    return { type: 'put', key, value: emptyBytes };
  }

  get #spans(): boolean {
    return this.#context.pipeline.states !== undefined;
  }
}

function stateOf(
  { index, timestamp, formed }: Proposed,
  changes: readonly KvOperation[],
): AppliedCommand {
  const { command, version = timestamp, counts = noCounts } = formed;
  const operations = [...command.operations, ...changes];
  return { index, timestamp, version, operations, counts };
}

const noCounts: ReadonlyMap<number, number> = new Map();
