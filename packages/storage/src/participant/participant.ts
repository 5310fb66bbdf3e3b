import { Cancellation, hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { SchemaChanges } from '../catalog/schema-changes.ts';
import type { ChangeLog } from '../changes/change-log.ts';
import type { DecideOptions, OpenState, Outcome, Shard } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { StoreContext } from '../context.ts';
import { CommandWriter } from '../log/command.ts';
import { catalogNumber } from '../catalog/catalog-number.ts';
import { keyText, metaName } from '../keys.ts';
import { decodeOwnership, withoutRange, type OwnershipChange } from '../transfer/owned.ts';
import { headOfTransfer, rangeGivenBy } from '../transfer/transfer.ts';
import type { Formed, Proposal } from '../log/pipeline.ts';
import { formatTimestamp, isFarAhead } from '../timestamp.ts';
import type { Fragments } from '../spanning/fragments.ts';
import { Expected } from './expected.ts';
import { Horizon } from './horizon.ts';
import { decodePart, type Part } from './part.ts';
import { endOf, type Prepared } from './prepared-book.ts';
import { DecideProposal, EndProposal, PrepareProposal } from './proposals.ts';
import { RecentStates, type StateAt } from './recent-states.ts';
import { hasPassed, outcomeOf } from './rules.ts';
import { StateReader } from './state-reader.ts';

const lockWaitMsMax = 1000;
/** Much longer than a large commit takes, or settling one whose coordinator has died. */
const doubtMsMax = 20_000;
/** After so long, whoever waits for changes asks again: this replica may not lead any more. */
const changePatienceMs = 2000;

/**
 * One shard's side of transactions over several: see the contract `Shard`. It does not prove that this replica
 * leads where a commit does not do that by itself; `cluster` does.
 */
export class Participant implements Shard {
  readonly #context: StoreContext;
  readonly #schema: SchemaChanges;
  readonly #changes: ChangeLog;
  readonly #horizon: Horizon;
  readonly #expected: Expected;
  readonly states: RecentStates;
  /** Set by the store that spans all shards. */
  fragments: Fragments | undefined;
  /** Throws to refuse a change of the tokens that this shard owns. */
  checkTransfer: ((change: OwnershipChange) => void) | undefined;

  constructor(context: StoreContext, schema: SchemaChanges, changes: ChangeLog) {
    this.#context = context;
    this.#schema = schema;
    this.#changes = changes;
    this.#horizon = new Horizon(context);
    this.#expected = new Expected(context.env);
    this.states = new RecentStates(context.views, context.env.clock);
  }

  get id(): number {
    return this.#context.keys.shard;
  }

  /** This replica does not lead any more: what it knew in memory only is void. */
  lose(): void {
    this.#expected.clear();
    this.#horizon.clear();
    this.states.clear();
  }

  async latest(): Promise<Timestamp> {
    this.#mustLead();
    await this.#settled();
    this.#mustLead();
    return this.#context.views.current.timestamp;
  }

  async openNow(moment?: Timestamp): Promise<OpenState | undefined> {
    this.#mustLead();
    const { env, views, prepared } = this.#context;
    if (moment === undefined) return this.#openAlone();
    // The clock of whoever asks may be wrong.
    if (isFarAhead(moment, env.clock)) return undefined;
    if (hasPassed(moment, { applied: views.current.timestamp, prepared: prepared.all }))
      return undefined;
    return this.open(moment);
  }

  /** A range that is being given away is left out instead of waited for: it does not concern the other tokens. */
  async #openAlone(): Promise<OpenState> {
    const { views, prepared } = this.#context;
    const knowsOwned = views.current.catalog.owned !== undefined;
    await this.#ended(prepared.all.filter(({ part }) => !(knowsOwned && rangeGivenBy(part))));
    this.#mustLead();
    const inDoubt = prepared.all.flatMap(({ part }) => rangeGivenBy(part) ?? []);
    return this.#reader(this.states.at(views.current.timestamp)!, inDoubt);
  }

  async open(moment: Timestamp): Promise<OpenState> {
    const { clock, pipeline } = this.#context;
    this.#mustLead();
    clock.observe(moment);
    await this.#horizon.reach(moment);
    await pipeline.visibleUpTo(moment);
    await this.#settled(moment);
    this.#mustLead();
    const state = this.states.at(moment);
    if (state !== undefined) return this.#reader(state);
    throw themisError('SNAPSHOT_TOO_OLD', {
      message: `shard ${this.id} has gone on since ${formatTimestamp(moment)}: ask for a newer moment`,
    });
  }

  async changed(after: Timestamp): Promise<Timestamp> {
    this.#mustLead();
    const changes = this.#changes;
    const patience = new Cancellation();
    patience.after(this.#context.env.timers, changePatienceMs, () => undefined);
    try {
      await changes.waitUntil(({ timestamp }) => timestamp > after, patience.signal);
    } catch (error) {
      if (!patience.signal.aborted) throw error;
    } finally {
      patience.end();
    }
    return changes.last.timestamp;
  }

  async commit(part: Uint8Array): Promise<Timestamp> {
    const { prepared, env } = this.#context;
    const proposal = new DecideProposal(this.#parts, this.#admit(part), part.length);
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
    return Promise.resolve(this.#expected.add());
  }

  async prepare(id: string, decider: number, part: Uint8Array): Promise<Timestamp> {
    if (this.#context.prepared.get(id) !== undefined)
      throw themisError('WRITE_CONFLICT', {
        message: `transaction ${id} was prepared before; run it again`,
      });
    const given = { id, decider, bytes: part };
    return this.#submit(new PrepareProposal(this.#parts, given, this.#admit(part)));
  }

  async decide(id: string, part: Uint8Array, decision: DecideOptions): Promise<Timestamp> {
    const { others, after } = decision;
    // Whoever asked while nobody expected it was told that it is aborted.
    if (!this.#expected.begin(id))
      throw themisError('WRITE_CONFLICT', {
        message: 'the transaction took too long to commit, or the leader changed; run it again',
      });
    try {
      for (const stamp of after) this.#context.clock.observe(stamp);
      const decided = { id, others };
      return await this.#submit(
        new DecideProposal(this.#parts, this.#admit(part), part.length, decided),
      );
    } finally {
      this.#expected.end(id);
    }
  }

  finish(id: string, version: Timestamp): Promise<boolean> {
    this.#context.clock.observe(version);
    return this.#end(id, version);
  }

  async abort(id: string): Promise<void> {
    this.#expected.giveUp(id);
    await this.#end(id, undefined);
  }

  outcome(id: string): Promise<Outcome> {
    this.#mustLead();
    const version = this.#context.prepared.decisions.get(id)?.version;
    return Promise.resolve(outcomeOf({ version, isExpected: this.#expected.has(id) }));
  }

  async forget(ids: readonly string[]): Promise<void> {
    const { keys, prepared } = this.#context;
    const known = ids.filter((id) => prepared.decisions.has(id));
    if (known.length === 0) return;
    const form = (timestamp: Timestamp): Formed => {
      const command = new CommandWriter(timestamp, known.length * 64);
      for (const id of known) command.delete(keys.transaction('decided', id));
      const applied = (): void => known.forEach((id) => prepared.decisions.delete(id));
      return { command: command.finish(), written: [], applied };
    };
    await this.#submit({ form, sizeHint: known.length * 64 });
  }

  #admit(bytes: Uint8Array): Part {
    const part = decodePart(bytes);
    if (part.transfer !== undefined) this.checkTransfer?.(headOfTransfer(part.transfer));
    return part;
  }

  /** Waits for what was prepared up to `moment`, or at all. */
  #settled(moment?: Timestamp): Promise<unknown> | undefined {
    return this.#ended(this.#context.prepared.upTo(moment));
  }

  /** NO_LEADER if the shard that decides stays silent. */
  #ended(entries: readonly Prepared[]): Promise<unknown> | undefined {
    const { prepared, env } = this.#context;
    const ended = endOf(entries);
    if (ended === undefined) return undefined;
    return new Promise((resolve, reject) => {
      const timer = env.timers.after(doubtMsMax, () => {
        const shard = prepared.all[0]?.decider;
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
    const laid = state.overlay?.get(keyText(keys.meta(metaName.ownedRanges)));
    const owned =
      laid === undefined ? state.view.catalog.owned : decodeOwnership(laid.value!).owned;
    return new StateReader(this.#context, state, {
      catalog: catalogNumber(catalog),
      owned: owned && inDoubt.reduce(withoutRange, owned),
      release: (held) => this.states.release(held),
      fragments: this.fragments,
    });
  }

  get #parts(): { context: StoreContext; schema: SchemaChanges } {
    return { context: this.#context, schema: this.#schema };
  }

  async #end(id: string, version: Timestamp | undefined): Promise<boolean> {
    this.#mustLead();
    const entry = this.#context.prepared.get(id);
    if (entry === undefined) return false;
    entry.ending ??= this.#submit(new EndProposal(this.#parts, entry, version)).finally(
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
