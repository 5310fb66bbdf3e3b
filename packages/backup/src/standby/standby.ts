// A standby cluster: a restore of incremental backups that never ends. See `Round`.
import { Cancellation, hasCode, Serial, toHex } from '@themisdb/base';
import {
  StoredState,
  type JobAttempt,
  type JobType,
  type OpenDatabase,
  type StateStore,
} from '@themisdb/database';
import { systemNamespace, themisError } from '@themisdb/protocol';
import {
  shownNameOf,
  clusterRoleOf,
  partialMarker,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import {
  runSchemaChange,
  runTransaction,
  type Transaction,
  type TransactionSchema,
} from '@themisdb/storage';
import type { BackupHead } from '../format/format.ts';
import { notePredecessor } from '../restore/predecessors.ts';
import { unvalidatedKeys } from '../restore/foreign-keys.ts';
import { readHead } from '../restore/part-reader.ts';
import {
  BackupSnapshot,
  fencingCollection,
  isFollowed,
  whileDiskHasRoom,
  type Lines,
} from '../snapshot/backup.ts';
import { FencingJob } from './fencing.ts';
import { RevocationAhead, Round } from './round.ts';
import {
  readState,
  writeState,
  type Gap,
  type Position,
  type PrimaryAddress,
  type StandbyState,
  advancePosition,
} from './state.ts';

/** A standby's request for its next part. */
export interface PartRequest {
  /** The id that the primary must have. */
  readonly primary: string;
  readonly after?: string | undefined;
  /** See `Position`. */
  readonly partEnd?: string | undefined;
  readonly gap?: Gap | undefined;
  /** The primary's ids of the collections that the standby has. */
  readonly known: readonly number[];
}

/** A later position that needs no part, because nothing has changed. */
export type IdlePosition = Pick<Position, 'token' | 'timeMs'>;

/** The methods of the primary's `StandbyService` that a standby calls. */
export interface Primary {
  /** Returns its id, and the source of its backups. */
  identify(): Promise<{ readonly id: string; readonly source?: string | undefined }>;
  part(request: PartRequest): AsyncIterable<Uint8Array>;
  poll(primary: string, after: string): Promise<IdlePosition | undefined>;
  demote(primary: string, successor?: string): Promise<void>;
}

export interface StandbyDeps {
  readonly database: OpenDatabase;
  readonly stateStore: StateStore;
  /** @param ownId Lets the primary record the position of this standby. */
  readonly connect: (address: PrimaryAddress, signal: AbortSignal, ownId?: string) => Primary;
}

/** The primary holds a request for this long if nothing changes. */
const pollMs = 500;
/** Under load, this much time gathers transactions for one round. */
const gatherMs = 100;
/** A switchover stops all writes until the standby has caught up, so it is refused above this lag. */
const switchoverLagMsMax = 10_000;

const refused = (message: string): Error => themisError('BAD_REQUEST', { message });

function mustBeEmpty(catalog: Catalog): void {
  const [first] = dataOf(catalog);
  if (first !== undefined)
    throw themisError('COLLECTION_EXISTS', {
      message: `this cluster has data, such as ${first.namespace}/${shownNameOf(first)}, which a standby would replace; export what the primary lacks, and add --discard-data`,
    });
}

function dataOf(catalog: Catalog): CollectionInfo[] {
  return catalog
    .namespaces()
    .filter((name) => name !== systemNamespace)
    .flatMap((name) => catalog.collections(name))
    .filter(isFollowed);
}

/** Whether a part continues the standby's copy of a collection, instead of replacing it. */
function continuesCopy(
  { omitted, recopied }: BackupHead,
  gap: Gap | undefined,
  id: number,
): boolean {
  if (recopied?.includes(id) === true) return false;
  return omitted !== undefined || gap?.collections.includes(id) !== true;
}

async function distrustForeignKeys(
  transaction: Transaction,
  schema: TransactionSchema,
  gap: Gap,
): Promise<void> {
  const copies = (await readState(transaction, 'copies'))!;
  const incomplete = new Set(gap.collections.map((id) => copies[id]?.[0]));
  const catalog = schema.catalog();
  for (const each of dataOf(catalog)) {
    const foreignKeys = unvalidatedKeys(each, (name) =>
      incomplete.has(catalog.find(each.namespace, name)?.id ?? 0),
    );
    if (foreignKeys.some(({ isNotValid }) => isNotValid))
      await schema.alterCollection(each, { foreignKeys });
  }
}

/** Both sides of a standby. Except for `part` and `poll`, the methods must run on the leader of shard 1. */
export class StandbyService implements JobType<number> {
  readonly name = 'standby';
  readonly whyUncancellable = 'use themisdb promote';
  readonly fencing: FencingJob;
  readonly #deps: StandbyDeps;
  readonly #id: StoredState<string>;
  readonly #demotions = new Serial();
  #round: Cancellation | undefined;
  #promotions = 0;

  constructor(deps: StandbyDeps) {
    this.#deps = deps;
    this.fencing = new FencingJob(deps.database, (primary, signal) =>
      deps.connect(primary, signal).demote(primary.id),
    );
    this.#id = new StoredState(deps.stateStore, 'primary', () =>
      toHex(deps.database.env.random.bytes(16)),
    );
  }

  get role(): ReturnType<typeof clusterRoleOf> {
    return clusterRoleOf(this.#deps.database.store.catalog());
  }

  /** Identifies this cluster, so that a standby never follows another that has taken its address. */
  id(): Promise<string> {
    return this.#id.change((same) => same);
  }

  async #mustBe(id: string): Promise<void> {
    if ((await this.#id.read()) !== id)
      throw refused(
        'the address of the primary now belongs to another cluster; a standby can follow that cluster only with --discard-data',
      );
  }

  /** Waits a little for a change. Returns undefined if there may be one. @throws The errors of `part`. */
  async poll(primary: string, after: string): Promise<IdlePosition | undefined> {
    const { store, env } = this.#deps.database;
    await this.#mustBe(primary);
    const wait = new Cancellation().after(env.timers, pollMs, () => refused('nothing has changed'));
    await store.waitForChange(after, wait.signal).catch(() => undefined);
    wait.end();
    const timeMs = Math.floor(env.clock.nowMs());
    const page = await store
      .readChanges({
        after,
        limit: 100,
        isForBackup: true,
        omitsDocuments: true,
        needs: isFollowed,
      })
      .catch((error: unknown) => {
        if (!hasCode(error, 'NO_LEADER')) throw error;
      });
    if (page === undefined) return undefined;
    const { changes, definitions = [], hasMore, next } = page;
    const isIdle =
      !hasMore &&
      definitions.length === 0 &&
      !changes.some(({ namespace, collection: name }) => isFollowed({ namespace, name }));
    return isIdle ? { token: next, timeMs } : undefined;
  }

  /** Yields the next part for a standby. @throws CHANGES_TRIMMED, or INVALID_FIELD if it has another history. */
  async *part({ primary, after, partEnd, gap, known }: PartRequest): Lines {
    const { database } = this.#deps;
    await this.#mustBe(primary);
    const snapshot = await BackupSnapshot.open(database, { after, isForStandby: true });
    try {
      const { head, scope } = snapshot;
      const [outage] = scope.outages.values();
      // Only all shards together can name the history.
      if (gap !== undefined && head.omitted === undefined && outage !== undefined) throw outage;
      // These reads verify the history. If a lost shard was recovered as an empty one, the standby has the only copy.
      for (const token of head.omitted === undefined ? [partEnd, gap?.after] : [])
        if (token !== undefined)
          await database.store.readChanges({
            after: token,
            upTo: token,
            limit: 1,
            needs: isFollowed,
          });
      const kept = known.filter((id) => continuesCopy(head, gap, id));
      yield* whileDiskHasRoom(database, snapshot.forStandby(new Set(kept)));
    } finally {
      snapshot.close();
    }
  }

  /**
   * Makes this cluster read-only. No write commits afterwards, on any node.
   * @param successor In a switchover, the id of the standby, which must be the only one to take over.
   */
  async demote(primary: string, successor?: string): Promise<void> {
    await this.#mustBe(primary);
    await this.#demotions.run(async () => {
      if (this.role !== 'primary') {
        if (successor !== undefined) await this.#mustHaveHandedOverTo(successor);
        return;
      }
      const save = async (transaction: Transaction): Promise<void> => {
        if (successor !== undefined)
          await writeState(transaction, 'successor', successor, 'demoted');
      };
      await this.#become('demoted', save);
      // A node may have created a collection before it learned of the change.
      await this.#become('demoted', save);
    });
  }

  async #mustHaveHandedOverTo(successor: string): Promise<void> {
    if (this.role === 'standby')
      throw refused(
        'it is a standby itself, and its own primary would stay writable; promote it first',
      );
    const { result } = await runTransaction(
      this.#deps.database.store,
      { readOnly: true },
      (transaction) => readState(transaction, 'successor', 'demoted'),
    );
    if (result !== successor)
      throw refused('it has handed over to another standby; follow that one instead');
  }

  /** @param work Runs while the collection of a standby exists. */
  #become<Result>(
    role: StandbyService['role'],
    work?: (transaction: Transaction, schema: TransactionSchema) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { database } = this.#deps;
    return runSchemaChange(
      database,
      { isReplay: true, signal: database.closing },
      async (schema: TransactionSchema, transaction) => {
        const old = schema.catalog().find(systemNamespace, clusterRoleOf(schema.catalog()));
        // Shards refuse the writes of a node that has an older version of a collection, and so an older role.
        for (const each of [...dataOf(schema.catalog()), ...(old ? [old] : [])])
          await schema.alterCollection(each, {});
        const result = role === 'primary' ? await work?.(transaction, schema) : undefined;
        if (old !== undefined) await schema.dropCollection(old);
        const marker = schema.catalog().find(systemNamespace, partialMarker);
        if (marker !== undefined && role === 'primary') await schema.dropCollection(marker);
        if (role === 'primary') return result;
        // Only a primary may fence the other cluster.
        const fencing = schema.catalog().find(systemNamespace, fencingCollection);
        if (fencing !== undefined) await schema.dropCollection(fencing);
        await schema.createCollection(systemNamespace, { name: role });
        return await work?.(transaction, schema);
      },
    );
  }

  /** Makes this cluster a standby, or gives it a new address or key for the same primary. */
  async follow(address: PrimaryAddress, discardsData: boolean, signal: AbortSignal): Promise<void> {
    const { database, connect } = this.#deps;
    const { id, source } = await connect(address, signal).identify();
    const primary = { ...address, id };
    if (primary.id === (await this.id()))
      throw refused(`${address.urls[0]} is this cluster; give the URL of the primary with --of`);
    const save = (transaction: Transaction): Promise<void> =>
      writeState(transaction, 'primary', primary);
    if ((await this.state()).primary?.id === primary.id && !discardsData)
      await runTransaction(database.store, {}, save);
    else {
      if (!discardsData) mustBeEmpty(database.store.catalog());
      await this.#become('standby', save);
    }
    if (source !== undefined) await notePredecessor(database, source);
  }

  /**
   * Makes this cluster writable, and returns the position that it had reached as a standby.
   * @param mode A switchover demotes the primary and awaits all its transactions. A failover demotes it later, and `detach` never.
   */
  async promote(
    mode: 'switchover' | 'failover' | 'detach',
    signal: AbortSignal,
  ): Promise<Position | undefined> {
    if (this.role === 'primary') throw refused('this cluster is already a primary');
    if (this.role === 'demoted' && mode === 'switchover')
      throw refused(
        'this cluster has handed over to its standby, which may be taking writes; make it follow that with themisdb standby, or add --force',
      );
    if (this.role === 'demoted') return await this.#become<Position>('primary');
    if (mode === 'switchover') await this.#switchOver(signal);
    if (mode === 'failover' && (await this.state()).position === undefined)
      throw refused(
        "the first copy is not complete, so this cluster has none of the primary's data; wait for it, or use --detach to stop following",
      );
    // A round may hold locks while it waits for the primary.
    this.#promotions++;
    this.#round?.abort(themisError('WRITE_CONFLICT', { message: 'the standby is being promoted' }));
    return await this.#become('primary', async (transaction, schema) => {
      if (mode === 'failover') {
        await schema.createCollection(systemNamespace, { name: fencingCollection });
        await writeState(
          transaction,
          'primary',
          (await readState(transaction, 'primary'))!,
          fencingCollection,
        );
      }
      const position = await readState(transaction, 'position');
      if (position?.gap !== undefined) await distrustForeignKeys(transaction, schema, position.gap);
      return position;
    }).finally(() => this.#promotions--);
  }

  async #switchOver(signal: AbortSignal): Promise<void> {
    const {
      database: { env },
      connect,
    } = this.#deps;
    const { primary, position } = await this.state();
    const wayOut = 'see themisdb standby; if the primary is lost, add --force';
    if (
      position === undefined ||
      position.gap !== undefined ||
      env.clock.nowMs() - position.timeMs > switchoverLagMsMax
    )
      throw refused(`the standby has not caught up with the primary; ${wayOut}`);
    await connect(primary!, signal)
      .demote(primary!.id, await this.id())
      .catch((error: Error) => {
        throw refused(`the primary could not be made read-only (${error.message}); ${wayOut}`);
      });
    const rounds = async (): Promise<number> => (await this.state()).position?.rounds ?? Infinity;
    // The first round may have begun earlier. The third begins when the search indexes of the second are built.
    for (const goal = (await rounds()) + 3; (await rounds()) < goal;)
      await env.timers.sleep(50, signal);
  }

  /** Returns nothing unless this cluster is a standby. */
  async state(): Promise<{ readonly [Key in keyof StandbyState]?: StandbyState[Key] | undefined }> {
    if (this.role !== 'standby') return {};
    const { result } = await runTransaction(
      this.#deps.database.store,
      { readOnly: true },
      async (transaction) => ({
        primary: await readState(transaction, 'primary'),
        position: await readState(transaction, 'position'),
        copies: await readState(transaction, 'copies'),
      }),
    );
    return result;
  }

  describe(): string {
    return 'follow the primary';
  }

  pending(): number[] {
    const own = this.#deps.database.store.catalog().find(systemNamespace, 'standby');
    return own === undefined ? [] : [own.id];
  }

  async resume(attempt: JobAttempt<number>): Promise<void> {
    const { timers } = this.#deps.database.env;
    const isWanted = (): boolean => this.pending().includes(attempt.job.request);
    let [hasWorked, startsOver] = [false, false];
    let hasRevocation = false;
    for (; isWanted(); await timers.sleep(gatherMs, attempt.signal)) {
      if (this.#promotions > 0) continue;
      const round = (this.#round = new Cancellation().follow(attempt.signal));
      try {
        // The first round of an attempt completes whatever an earlier one has left undone after its commit.
        if (!hasWorked || startsOver || !(await this.#advanceIfIdle(round.signal)))
          await this.#runRound(attempt, { startsOver, hasRevocation }, round.signal);
        if (!hasWorked) await attempt.save(null);
        [hasWorked, startsOver] = [true, false];
        hasRevocation = false;
      } catch (error) {
        // If the primary no longer has the changes, a new copy replaces the old one, which is served until then.
        if (hasCode(error, 'CHANGES_TRIMMED')) startsOver = true;
        else if (error instanceof RevocationAhead) hasRevocation = true;
        else if (isWanted() && this.#promotions === 0) throw error;
      } finally {
        round.end();
      }
    }
  }

  async #advanceIfIdle(signal: AbortSignal): Promise<boolean> {
    const { database, connect } = this.#deps;
    const { primary, position } = await this.state();
    // Only a part can close a gap.
    if (position?.gap !== undefined) {
      await database.env.timers.sleep(pollMs, signal);
      return false;
    }
    const idle =
      position &&
      (await connect(primary!, signal, await this.id()).poll(primary!.id, position.token));
    if (idle === undefined) return false;
    await runTransaction(database.store, {}, (transaction) =>
      advancePosition(transaction, position, { ...idle, rounds: position!.rounds + 1 }),
    );
    return true;
  }

  async #runRound(
    { report }: JobAttempt,
    { startsOver, hasRevocation }: { startsOver: boolean; hasRevocation: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    const { database, connect } = this.#deps;
    const { primary, position, copies: stored = {} } = await this.state();
    const known = startsOver ? [] : Object.keys(stored).map(Number);
    const { token: after, partEnd, gap } = (startsOver ? undefined : position) ?? {};
    const chunks = connect(primary!, signal, await this.id())
      .part({ primary: primary!.id, after, partEnd, gap, known })
      [Symbol.asyncIterator]();
    // The header is read twice.
    const seen: Uint8Array[] = [];
    const part = async function* (keeps: boolean): AsyncIterable<Uint8Array> {
      yield* seen.splice(0);
      for (let step; (step = await chunks.next()).done !== true; yield step.value)
        if (keeps) seen.push(step.value);
    };
    try {
      const head = await readHead(() => part(true));
      const copies = Object.fromEntries(
        known.filter((id) => continuesCopy(head, gap, id)).map((id) => [id, stored[id]!]),
      );
      const total =
        head.kind === 'full'
          ? head.collections.reduce((sum, { count }) => sum + count, 0)
          : undefined;
      let done = 0;
      const onRead = (count: number): void =>
        report({
          phase: head.kind === 'full' ? 'copying' : 'following',
          done: (done += count),
          total,
        });
      await new Round({ database, position, copies, hasRevocation, signal, onRead }, head).apply(
        () => part(false),
      );
    } finally {
      await chunks.return?.();
    }
  }
}
