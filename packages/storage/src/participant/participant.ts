import { Cancellation, hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import { catalogNumber } from '../catalog/catalog-number.ts';
import type { ChangeLog } from '../changes/change-log.ts';
import type {
  DecideOptions,
  Outcome,
  OwnershipChange,
  Shard,
  ShardSnapshot,
} from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import { keyText, metaName } from '../format/keys.ts';
import { decodeOwnership, withoutRange } from '../format/owned-ranges.ts';
import { formatTimestamp, isFarAhead } from '../format/timestamp.ts';
import type { BuiltCommand, Proposal } from '../mvcc/shard-state.ts';
import type { ParticipantContext } from './context.ts';
import { PendingTransactions } from './pending-transactions.ts';
import { endOf, type Prepared } from './prepared-transactions.ts';
import { DecideProposal, EndProposal, PrepareProposal } from './proposals.ts';
import { ReadTimestampLimit } from './read-timestamp-limit.ts';
import { RecentStates, type StateAt } from './recent-states.ts';
import { hasPassed, outcomeOf } from './rules.ts';
import { StateReader, type FragmentHost } from './state-reader.ts';
import { headOfTransfer, rangeGivenBy } from './transfer.ts';
import { decodeWriteSet, type ShardWriteSet } from './write-set.ts';

const lockWaitMsMax = 1000;
/** Much longer than a large commit takes, or settling one whose coordinator has died. */
const doubtMsMax = 20_000;
/** After so long, whoever waits for changes asks again: this replica may not lead any more. */
const changeWaitMs = 2000;

/**
 * One shard's side of transactions over several: see the contract `Shard`. It does not prove that this replica
 * leads where a commit does not do that by itself; `cluster` does.
 */
export class Participant implements Shard {
  readonly #context: ParticipantContext;

  readonly #changes: ChangeLog;
  readonly #readLimit: ReadTimestampLimit;
  readonly #pending: PendingTransactions;
  readonly states: RecentStates;
  /** Set by the store that spans all shards. */
  fragments: FragmentHost | undefined;
  /** Throws to refuse a change of the tokens that this shard owns. */
  checkTransfer: ((change: OwnershipChange) => void) | undefined;

  constructor(context: ParticipantContext, changes: ChangeLog) {
    this.#context = context;

    this.#changes = changes;
    this.#readLimit = new ReadTimestampLimit(context);
    this.#pending = new PendingTransactions(context.env);
    this.states = new RecentStates(context.views, context.env.clock);
  }

  get id(): number {
    return this.#context.keys.shard;
  }

  /** This replica does not lead any more: what it knew in memory only is void. */
  lose(): void {
    this.#pending.clear();
    this.#readLimit.clear();
    this.states.clear();
  }

  async latest(): Promise<Timestamp> {
    this.#mustLead();
    await this.#settled();
    this.#mustLead();
    return this.#context.views.current.timestamp;
  }

  async openNow(readTimestamp?: Timestamp): Promise<ShardSnapshot | undefined> {
    this.#mustLead();
    const { env, views, prepared } = this.#context;
    if (readTimestamp === undefined) return this.#openAlone();
    // The clock of whoever asks may be wrong.
    if (isFarAhead(readTimestamp, env.clock)) return undefined;
    if (hasPassed(readTimestamp, { applied: views.current.timestamp, prepared: prepared.all }))
      return undefined;
    return this.open(readTimestamp);
  }

  /** A range that is being given away is left out instead of waited for: it does not concern the other tokens. */
  async #openAlone(): Promise<ShardSnapshot> {
    const { views, prepared } = this.#context;
    const knowsOwned = views.current.catalog.owned !== undefined;
    await this.#ended(
      prepared.all.filter(({ writeSet }) => !(knowsOwned && rangeGivenBy(writeSet))),
    );
    this.#mustLead();
    const inDoubt = prepared.all.flatMap(({ writeSet }) => rangeGivenBy(writeSet) ?? []);
    return this.#reader(this.states.at(views.current.timestamp)!, inDoubt);
  }

  async open(readTimestamp: Timestamp): Promise<ShardSnapshot> {
    const { clock, pipeline } = this.#context;
    this.#mustLead();
    clock.observe(readTimestamp);
    await this.#readLimit.reach(readTimestamp);
    await pipeline.visibleUpTo(readTimestamp);
    await this.#settled(readTimestamp);
    this.#mustLead();
    const state = this.states.at(readTimestamp);
    if (state !== undefined) return this.#reader(state);
    throw themisError('SNAPSHOT_TOO_OLD', {
      message: `shard ${this.id} has gone on since ${formatTimestamp(readTimestamp)}: ask for a newer moment`,
    });
  }

  async changed(after: Timestamp): Promise<Timestamp> {
    this.#mustLead();
    const changes = this.#changes;
    const timeout = new Cancellation();
    timeout.after(this.#context.env.timers, changeWaitMs, () => undefined);
    try {
      await changes.waitUntil(({ timestamp }) => timestamp > after, timeout.signal);
    } catch (error) {
      if (!timeout.signal.aborted) throw error;
    } finally {
      timeout.end();
    }
    return changes.last.timestamp;
  }

  async commit(writeSet: Uint8Array): Promise<Timestamp> {
    const { prepared, env } = this.#context;
    const proposal = new DecideProposal(this.#context, this.#admit(writeSet), writeSet.length);
    try {
      return await this.#submit(proposal);
    } catch (error) {
      // Run again at once, it would meet the same locks. It holds none itself, so it can wait for them.
      const ended = endOf(prepared.all);
      if (hasCode(error, 'WRITE_CONFLICT') && ended !== undefined)
        await Promise.race([ended, env.timers.sleep(lockWaitMsMax)]);
      throw error;
    }
  }

  expect(): Promise<string> {
    this.#mustLead();
    return Promise.resolve(this.#pending.add());
  }

  async prepare(id: string, primaryShard: number, writeSet: Uint8Array): Promise<Timestamp> {
    if (this.#context.prepared.get(id) !== undefined)
      throw themisError('WRITE_CONFLICT', {
        message: `transaction ${id} was prepared before; run it again`,
      });
    const given = { id, primaryShard, bytes: writeSet };
    return this.#submit(new PrepareProposal(this.#context, given, this.#admit(writeSet)));
  }

  async decide(id: string, writeSet: Uint8Array, decision: DecideOptions): Promise<Timestamp> {
    const { others, after } = decision;
    // Whoever asked while nobody expected it was told that it is aborted.
    if (!this.#pending.begin(id))
      throw themisError('WRITE_CONFLICT', {
        message: 'the transaction took too long to commit, or the leader changed; run it again',
      });
    try {
      for (const prepareTimestamp of after) this.#context.clock.observe(prepareTimestamp);
      const decided = { id, others };
      return await this.#submit(
        new DecideProposal(this.#context, this.#admit(writeSet), writeSet.length, decided),
      );
    } finally {
      this.#pending.end(id);
    }
  }

  commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    this.#context.clock.observe(version);
    return this.#end(id, version);
  }

  async abort(id: string): Promise<void> {
    this.#pending.giveUp(id);
    await this.#end(id, undefined);
  }

  outcome(id: string): Promise<Outcome> {
    this.#mustLead();
    const version = this.#context.prepared.decisions.get(id)?.version;
    return Promise.resolve(outcomeOf({ version, isPending: this.#pending.has(id) }));
  }

  async forget(ids: readonly string[]): Promise<void> {
    const { keys, prepared } = this.#context;
    const known = ids.filter((id) => prepared.decisions.has(id));
    if (known.length === 0) return;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, known.length * 64);
      for (const id of known) command.delete(keys.transaction('decided', id));
      const applied = (): void => known.forEach((id) => prepared.decisions.delete(id));
      return { command: command.finish(), written: [], applied };
    };
    await this.#submit({ build, sizeHint: known.length * 64 });
  }

  #admit(bytes: Uint8Array): ShardWriteSet {
    const writeSet = decodeWriteSet(bytes);
    if (writeSet.transfer !== undefined) this.checkTransfer?.(headOfTransfer(writeSet.transfer));
    return writeSet;
  }

  /** Waits for what was prepared up to `moment`, or at all. */
  #settled(readTimestamp?: Timestamp): Promise<unknown> | undefined {
    return this.#ended(this.#context.prepared.upTo(readTimestamp));
  }

  /** NO_LEADER if the shard that decides stays silent. */
  #ended(entries: readonly Prepared[]): Promise<unknown> | undefined {
    const { prepared, env } = this.#context;
    const ended = endOf(entries);
    if (ended === undefined) return undefined;
    return new Promise((resolve, reject) => {
      const timer = env.timers.after(doubtMsMax, () => {
        const shard = prepared.all[0]?.primaryShard;
        const message = `shard ${this.id} cannot be read until shard ${shard} tells what became of a transaction`;
        reject(themisError('NO_LEADER', { message, details: { shard } }));
      });
      void ended.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #reader(state: StateAt, inDoubt: readonly TokenRange[] = []): StateReader {
    const { catalogs, views, keys } = this.#context;
    const catalog = catalogs.at(state.index) ?? views.current.catalog;
    // A range that another shard has taken was gone from the version of its decision on, and that may lie before
    // the command that said so here.
    const laid = state.writeBuffer?.get(keyText(keys.meta(metaName.ownedRanges)));
    const owned =
      laid === undefined ? state.view.catalog.owned : decodeOwnership(laid.value!).owned;
    return new StateReader(this.#context, state, {
      catalog: catalogNumber(catalog),
      owned: owned && inDoubt.reduce(withoutRange, owned),
      release: (held) => this.states.release(held),
      fragments: this.fragments,
    });
  }

  async #end(id: string, version: Timestamp | undefined): Promise<boolean> {
    this.#mustLead();
    const entry = this.#context.prepared.get(id);
    if (entry === undefined) return false;
    entry.ending ??= this.#submit(new EndProposal(this.#context, entry, version)).finally(
      () => (entry.ending = undefined),
    );
    await entry.ending;
    return true;
  }

  async #submit(proposal: Proposal): Promise<Timestamp> {
    const { timestamp } = await this.#context.pipeline.submit(proposal);
    return timestamp;
  }

  #mustLead(): void {
    this.#context.pipeline.mustLead();
  }
}
