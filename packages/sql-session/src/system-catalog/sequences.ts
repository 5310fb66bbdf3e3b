// Sequences. The state of each is the only entity of its collection, and is written outside the caller's transaction.
// A process leases a block of values at a time. Blocks grow with demand, so that a quiet sequence has no gaps.
// A block is valid for one definition of its sequence. A restart changes the definition, and so ends all blocks.

import { LRUCache } from 'lru-cache';
import { assert, hasCode, objectFrom, type Numeric, type Value } from '@themisdb/base';
import type { OpenDatabase, Session } from '@themisdb/database';
import { sqlNameOf } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { sqlError } from '@themisdb/sql';
import {
  runTransaction,
  type Catalog,
  type CollectionInfo,
  type CommittedRun,
  type LockWait,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';

const stateKey = 'state';
const entriesMax = 10_000;
const blockMax = 1024n;
/** A block that is used up within this time is followed by one of twice the size. */
const busyMs = 100;
/** A lease is checked against `setval` in other processes this often. */
const trustedMs = 1000;

interface State {
  /** The first value that no process has leased. */
  readonly next: bigint;
  /** False until the first value is leased, and after `setval(…, false)`. */
  readonly isCalled: boolean;
  /** Counts the calls of `setval`. */
  readonly epoch: number;
}

type Position = Pick<State, 'next' | 'isCalled'>;

interface Lease {
  readonly sequence: CollectionInfo;
  next: bigint;
  left: bigint;
  readonly size: bigint;
  readonly epoch: number;
  /** Undefined until it has been committed. */
  takenMs: number | undefined;
  checkedMs: number;
}

interface PrivateState extends State {
  /** Identifies the restart from which the values stem, if any. */
  readonly restart?: object | undefined;
}

/** The session on whose behalf a sequence is changed. */
export interface SequenceUser {
  readonly session: Session;
  readonly lockSession: string;
  /** The limits of the running statement for a wait. */
  lockWait(): LockWait;
}

/** Other sessions cannot see a sequence that a transaction has changed, so its state is kept here until the commit. */
export class SessionSequences {
  /** The results of `currval`, by the name of the sequence, and of `lastval`. */
  readonly drawn: { readonly byName: Map<string, Numeric>; last?: Numeric } = { byName: new Map() };
  readonly #shared: Sequences;
  readonly #user: SequenceUser;
  /** By the id of the sequence. */
  readonly #private = new Map<number, PrivateState>();

  constructor(shared: Sequences, user: SequenceUser) {
    this.#shared = shared;
    this.#user = user;
  }

  get privateCount(): number {
    return this.#private.size;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  async next(sequence: CollectionInfo): Promise<Numeric> {
    if (!this.#isPrivate(sequence)) return await this.#shared.next(sequence, this.#user);
    const { first, after } = draw(sequence, await this.#privateState(sequence), 1n);
    this.#private.set(sequence.id, { ...this.#private.get(sequence.id), ...after });
    return asInteger(first);
  }

  /** Returns the state as `setval` takes it. The values that other processes have leased count as used. */
  async state(
    sequence: CollectionInfo,
  ): Promise<{ readonly last: bigint; readonly isCalled: boolean }> {
    const { next, isCalled } = await (this.#isPrivate(sequence)
      ? this.#privateState(sequence)
      : this.#shared.position(sequence));
    return { last: isCalled ? next - incrementOf(sequence) : next, isCalled };
  }

  /** Makes `value` the next value, or with `isCalled` the previous one. */
  async set(sequence: CollectionInfo, value: bigint, isCalled: boolean = false): Promise<void> {
    const position = { next: isCalled ? value + incrementOf(sequence) : value, isCalled };
    if (this.#isPrivate(sequence))
      this.#private.set(sequence.id, { ...position, epoch: 0, restart: {} });
    else await this.#shared.set(sequence, position, this.#user);
  }

  /** Restarts a sequence whose definition the transaction has changed. */
  restart(sequence: CollectionInfo, next: bigint): Promise<void> {
    assert(this.#isPrivate(sequence), 'a restart comes with a new definition');
    return this.set(sequence, next);
  }

  /** Follows a sequence that the transaction has renamed, and which is therefore a new collection. */
  follow(old: CollectionInfo, renamed: CollectionInfo): void {
    const [state, drawn] = [this.#private.get(old.id), this.drawn.byName.get(old.name)];
    if (state !== undefined) this.#private.set(renamed.id, state);
    if (drawn !== undefined) this.drawn.byName.set(renamed.name, drawn);
  }

  /** Writes the private states, just before the commit. */
  async publish(transaction: Transaction): Promise<void> {
    for (const [id, state] of this.#private) {
      const sequence = transaction.catalog.byId(id);
      if (sequence !== undefined) await overwrite(transaction, sequence, state);
    }
  }

  /** Returns the function that undoes later restarts, for a savepoint. As in PostgreSQL, drawn values stay used. */
  mark(): () => void {
    const marked = new Map(this.#private);
    return () => {
      for (const [id, { restart }] of this.#private) {
        const earlier = marked.get(id);
        if (earlier !== undefined) {
          if (restart !== earlier.restart) this.#private.set(id, earlier);
        } else if (restart !== undefined || !this.#isPrivate({ id })) this.#private.delete(id);
      }
    };
  }

  endTransaction(): void {
    if (this.#private.size > 0) this.#private.clear();
  }

  #isPrivate({ id }: Pick<CollectionInfo, 'id'>): boolean {
    return this.#user.session.schemaTransaction?.schema!.hasChanged(id) === true;
  }

  async #privateState(sequence: CollectionInfo): Promise<State> {
    return (
      this.#private.get(sequence.id) ??
      (await read(this.#user.session.schemaTransaction!, sequence))
    );
  }
}

/** A sequence that was renamed or dropped meanwhile makes the statement run again, on the new catalog. */
function currentIn(catalog: Catalog, { id }: CollectionInfo): CollectionInfo {
  const sequence = catalog.byId(id);
  if (sequence !== undefined) return sequence;
  throw themisError('WRITE_CONFLICT', {
    message: 'a sequence was changed during the transaction; run it again',
    details: { stale: 'catalog' },
  });
}

function incrementOf({ sql }: CollectionInfo): bigint {
  return BigInt(sql!.sequence!.increment);
}

export function asInteger(value: bigint): Numeric {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** The state of one definition of a sequence in this process. */
interface Entry {
  readonly sequence: CollectionInfo;
  lease: Lease | undefined;
  /** The commit that has produced `lease`. An older one must not replace it. */
  version: Timestamp;
  /** Resolves with false after a conflict. */
  renewing: Promise<boolean> | undefined;
}

/**
 * The leases of a process. Sessions share one attempt to renew a lease, which never waits for a lock. After a
 * conflict, each session waits separately: within its own limits, and visibly to the deadlock detector.
 */
export class Sequences {
  readonly #database: OpenDatabase;
  /** By the id and the version of the definition. Evicting an entry only leaves a gap. */
  readonly #entries = new LRUCache<string, Entry>({
    maxSize: entriesMax,
    sizeCalculation: () => 1,
  });

  constructor(database: OpenDatabase) {
    this.#database = database;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  async next(sequence: CollectionInfo, user: SequenceUser): Promise<Numeric> {
    for (;;) {
      const entry = this.#entryOf(sequence);
      if (this.#isUsable(entry)) {
        const lease = entry.lease!;
        const value = lease.next;
        lease.next += incrementOf(entry.sequence);
        lease.left--;
        return asInteger(value);
      }
      if (!(await user.session.caller.wait((entry.renewing ??= this.#tryRenew(entry)))))
        this.#install(await this.#runLocking(user, (each) => this.#renew(entry, each)));
    }
  }

  /** The unused values of the newest lease do not count, if this process holds it. */
  async position(sequence: CollectionInfo): Promise<Position> {
    const { result } = await runTransaction(this.#database.store, { readOnly: true }, (each) =>
      read(each, sequence),
    );
    const { lease } = this.#entryOf(sequence);
    const isNewest =
      lease?.epoch === result.epoch &&
      lease.next + lease.left * incrementOf(sequence) === result.next;
    return isNewest ? { ...result, next: lease.next } : result;
  }

  async set(sequence: CollectionInfo, position: Position, user: SequenceUser): Promise<void> {
    const { timestamp } = await this.#runLocking(user, (each) =>
      overwrite(each, currentIn(each.catalog, sequence), position),
    );
    const entry = this.#entryOf(sequence);
    if (timestamp > entry.version) [entry.lease, entry.version] = [undefined, timestamp];
  }

  #entryOf(planned: CollectionInfo): Entry {
    return this.#entryFor(currentIn(this.#database.store.catalog(), planned));
  }

  #entryFor(sequence: CollectionInfo): Entry {
    const key = `${sequence.id} ${sequence.schemaVersion}`;
    if (!this.#entries.has(key))
      this.#entries.set(key, { sequence, lease: undefined, version: 0n, renewing: undefined });
    return this.#entries.get(key)!;
  }

  #isUsable({ lease }: Entry): boolean {
    return lease !== undefined && lease.left > 0n && this.#nowMs() - lease.checkedMs <= trustedMs;
  }

  async #tryRenew(entry: Entry): Promise<boolean> {
    try {
      this.#install(
        await runTransaction(this.#database.store, { attemptsMax: 1 }, (each) =>
          this.#renew(entry, each),
        ),
      );
      return true;
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT', 'UNKNOWN_OUTCOME')) return false;
      throw error;
    } finally {
      entry.renewing = undefined;
    }
  }

  /** Returns the present lease if it is still valid, and otherwise takes a new one. */
  async #renew(entry: Entry, transaction: Transaction): Promise<Lease> {
    const sequence = currentIn(transaction.catalog, entry.sequence);
    const state = await read(transaction, sequence);
    const { lease } = this.#entryFor(sequence);
    if (lease?.epoch === state.epoch && lease.left > 0n) return lease;
    const cache = BigInt(sequence.sql!.sequence!.cache ?? 1);
    const isBusy = lease?.epoch === state.epoch && this.#nowMs() - lease.takenMs! < busyMs;
    const { first, size, after } = draw(
      sequence,
      state,
      isBusy && cache < blockMax ? min(2n * lease.size, blockMax) : cache,
    );
    await write(transaction, sequence, after);
    return {
      sequence,
      next: first,
      left: size,
      size,
      epoch: after.epoch,
      takenMs: undefined,
      checkedMs: 0,
    };
  }

  #install({ result: lease, timestamp }: CommittedRun<Lease>): void {
    lease.checkedMs = this.#nowMs();
    if (lease.takenMs !== undefined) return;
    lease.takenMs = lease.checkedMs;
    const entry = this.#entryFor(lease.sequence);
    if (timestamp > entry.version) [entry.lease, entry.version] = [lease, timestamp];
  }

  async #runLocking<Result>(
    user: SequenceUser,
    work: (transaction: Transaction) => Promise<Result>,
  ): Promise<CommittedRun<Result>> {
    const {
      lockSession,
      session: { namespace },
    } = user;
    const options = {
      isolation: 'read committed',
      lockSession,
      namespace,
      attemptsMax: 1,
    } as const;
    return await runTransaction(this.#database.store, options, (each) =>
      each.locks!.runStatement(() => work(each), user.lockWait()),
    );
  }

  #nowMs(): number {
    return this.#database.env.clock.monotonicMs();
  }
}

/** Takes up to `wanted` values. @throws 2200H */
function draw(
  sequence: CollectionInfo,
  { next, epoch }: State,
  wanted: bigint,
): { readonly first: bigint; readonly size: bigint; readonly after: State } {
  const definition = sequence.sql!.sequence!;
  const [increment, low, high] = [definition.increment, definition.min, definition.max].map(
    BigInt,
  ) as [bigint, bigint, bigint];
  const [start, last] = increment > 0n ? [low, high] : [high, low];
  const isOver = next < low || next > high;
  if (isOver && !definition.cycles)
    throw sqlError(
      '2200H',
      `nextval: reached ${increment > 0n ? 'maximum' : 'minimum'} value of sequence "${sqlNameOf(sequence)}" (${last})`,
    );
  const first = isOver ? start : next;
  const size = min(wanted, (last - first) / increment + 1n);
  return { first, size, after: { next: first + size * increment, isCalled: true, epoch } };
}

/** Sets the next value, and invalidates the leases of all processes. */
async function overwrite(
  transaction: Transaction,
  sequence: CollectionInfo,
  { next, isCalled }: Position,
): Promise<void> {
  await write(transaction, sequence, {
    next,
    isCalled,
    epoch: (await read(transaction, sequence)).epoch + 1,
  });
}

function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

async function read(transaction: Transaction, sequence: CollectionInfo): Promise<State> {
  const stored: Record<string, Value> =
    (await transaction.get(sequence, uuidOfKey(sequence, stateKey)))?.document() ?? {};
  const { next = sequence.sql!.sequence!.start, isCalled = false, epoch = 0 } = stored;
  if (typeof next === 'string' && /^-?\d{1,30}$/.test(next))
    return { next: BigInt(next), isCalled: isCalled === true, epoch: Number(epoch) };
  throw sqlError('55000', `the state of sequence "${sqlNameOf(sequence)}" was overwritten`, {
    hint: 'Remove the entity "state" of its collection, and call setval().',
  });
}

async function write(
  transaction: Transaction,
  sequence: CollectionInfo,
  { next, isCalled, epoch }: State,
): Promise<void> {
  await transaction.put(
    sequence,
    objectFrom({ _key: stateKey, next: String(next), isCalled, epoch }),
  );
}
