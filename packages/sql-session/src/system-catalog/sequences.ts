// Sequences. The state of each is the only entity of its collection, and is written outside the caller's transaction.
// A process leases a block of values at a time. Blocks grow with demand, so that a quiet sequence has no gaps.

import { hasCode, objectFrom, Serial, type Numeric, type Value } from '@themisdb/base';
import type { OpenDatabase, Session } from '@themisdb/database';
import { sqlNameOf } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { sqlError } from '@themisdb/sql';
import { runTransaction, type CollectionInfo, type Transaction } from '@themisdb/storage';

const stateKey = 'state';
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
  next: bigint;
  left: bigint;
  readonly size: bigint;
  readonly epoch: number;
  readonly takenMs: number;
  checkedMs: number;
}

interface PrivateState extends State {
  /** Identifies the restart from which the values stem, if any. */
  readonly restart?: object | undefined;
}

const instances = new WeakMap<OpenDatabase, Sequences>();

/** By transaction, the states of the sequences that it has created, altered or restarted. */
const privateStates = new WeakMap<Transaction, Map<number, PrivateState>>();

export interface SessionSequences {
  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo): Promise<Numeric>;
  /** Returns the state as `setval` takes it. The values that other processes have leased count as used. */
  state(sequence: CollectionInfo): Promise<{ readonly last: bigint; readonly isCalled: boolean }>;
  /** Makes `value` the next value, or with `isCalled` the previous one. */
  set(sequence: CollectionInfo, value: bigint, isCalled?: boolean): Promise<void>;
  /** Like `set`, but takes effect for other sessions only when the schema change commits. */
  restart(sequence: CollectionInfo, next: bigint): Promise<void>;
  /** Writes the private states, just before the commit. Returns the function to call after it. */
  publish(): Promise<() => void>;
}

/** Other sessions cannot see a sequence that a transaction has changed, so its state is kept until the commit. */
export function sequencesOf({
  database,
  schemaTransaction: transaction,
}: Session): SessionSequences {
  if (!instances.has(database)) instances.set(database, new Sequences(database));
  const shared = instances.get(database)!;
  if (transaction !== undefined && !privateStates.has(transaction))
    privateStates.set(transaction, new Map());
  const states = transaction && privateStates.get(transaction)!;
  const isPrivate = ({ id }: CollectionInfo): boolean =>
    states !== undefined && (states.has(id) || transaction!.schema!.hasChanged(id));
  const privateState = async (sequence: CollectionInfo): Promise<State> =>
    states!.get(sequence.id) ?? (await read(transaction!, sequence));
  const setPrivately = ({ id }: CollectionInfo, position: Position): Promise<void> =>
    Promise.resolve(void states!.set(id, { ...position, epoch: 0, restart: {} }));
  return {
    async next(sequence) {
      if (!isPrivate(sequence)) return await shared.next(sequence).catch(asConflictIfGone);
      const { first, after } = draw(sequence, await privateState(sequence), 1n);
      states!.set(sequence.id, { ...states!.get(sequence.id), ...after });
      return asInteger(first);
    },
    async state(sequence) {
      const { next, isCalled } = await (isPrivate(sequence)
        ? privateState(sequence)
        : shared.position(sequence));
      return { last: isCalled ? next - incrementOf(sequence) : next, isCalled };
    },
    set(sequence, value, isCalled = false) {
      const position = { next: isCalled ? value + incrementOf(sequence) : value, isCalled };
      return isPrivate(sequence)
        ? setPrivately(sequence, position)
        : shared.set(sequence, position);
    },
    restart: (sequence, next) => setPrivately(sequence, { next, isCalled: false }),
    async publish() {
      const written = [...(states ?? [])].flatMap(([id, state]) => {
        const sequence = transaction!.catalog.byId(id);
        return sequence === undefined ? [] : [{ sequence, state }];
      });
      for (const { sequence, state } of written) await overwrite(transaction!, sequence, state);
      return () => written.forEach(({ sequence }) => shared.endLease(sequence.id));
    },
  };
}

/** Returns the function that undoes later restarts, for a savepoint. As in PostgreSQL, drawn values stay used. */
export function markSequences(session: Session): () => void {
  const statesNow = (): Map<number, PrivateState> | undefined =>
    session.schemaTransaction && privateStates.get(session.schemaTransaction);
  const marked = new Map(statesNow());
  return () => {
    const states = statesNow();
    for (const [id, { restart }] of states ?? []) {
      const earlier = marked.get(id);
      if (earlier !== undefined) {
        if (restart !== earlier.restart) states!.set(id, earlier);
      } else if (restart !== undefined || !session.schemaTransaction!.schema!.hasChanged(id))
        states!.delete(id);
    }
  };
}

/** A sequence that was renamed or dropped meanwhile makes the statement run again, on the new catalog. */
function asConflictIfGone(error: unknown): never {
  if (!hasCode(error, 'COLLECTION_NOT_FOUND')) throw error;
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

class Sequences {
  readonly #database: OpenDatabase;
  /** By definition, so that ALTER SEQUENCE and DROP end a lease. */
  readonly #entries = new WeakMap<object, { readonly turns: Serial; lease?: Lease | undefined }>();

  constructor(database: OpenDatabase) {
    this.#database = database;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo): Promise<Numeric> {
    const entry = this.#entryOf(sequence);
    const { clock } = this.#database.env;
    return entry.turns.run(async () => {
      let { lease } = entry;
      if (
        lease !== undefined &&
        lease.left > 0n &&
        clock.monotonicMs() - lease.checkedMs > trustedMs
      ) {
        const { result } = await runTransaction(this.#database.store, { readOnly: true }, (each) =>
          read(each, sequence),
        );
        if (result.epoch === lease.epoch) lease.checkedMs = clock.monotonicMs();
        else lease = undefined;
      }
      if (lease === undefined || lease.left === 0n) {
        const isBusy = lease !== undefined && clock.monotonicMs() - lease.takenMs < busyMs;
        lease = entry.lease = await this.#lease(
          sequence,
          isBusy ? min(2n * lease!.size, blockMax) : 1n,
        );
      }
      const value = lease.next;
      lease.next += incrementOf(sequence);
      lease.left--;
      return asInteger(value);
    });
  }

  /** The unused values of the newest lease do not count, if this process holds it. */
  position(sequence: CollectionInfo): Promise<Position> {
    const entry = this.#entryOf(sequence);
    return entry.turns.run(async () => {
      const { result } = await runTransaction(this.#database.store, { readOnly: true }, (each) =>
        read(each, sequence),
      );
      const { lease } = entry;
      const isNewest =
        lease?.epoch === result.epoch &&
        lease.next + lease.left * incrementOf(sequence) === result.next;
      return isNewest ? { ...result, next: lease.next } : result;
    });
  }

  set(sequence: CollectionInfo, position: Position): Promise<void> {
    const entry = this.#entryOf(sequence);
    return entry.turns.run(async () => {
      entry.lease = undefined;
      await runTransaction(this.#database.store, {}, (transaction) =>
        overwrite(transaction, sequence, position),
      );
    });
  }

  endLease(id: number): void {
    const sequence = this.#database.store.catalog().byId(id);
    if (sequence !== undefined) this.#entryOf(sequence).lease = undefined;
  }

  #entryOf({ sql }: CollectionInfo): { readonly turns: Serial; lease?: Lease | undefined } {
    if (!this.#entries.has(sql!.sequence!))
      this.#entries.set(sql!.sequence!, { turns: new Serial() });
    return this.#entries.get(sql!.sequence!)!;
  }

  async #lease(sequence: CollectionInfo, wanted: bigint): Promise<Lease> {
    const { result } = await runTransaction(this.#database.store, {}, async (transaction) => {
      const { first, size, after } = draw(sequence, await read(transaction, sequence), wanted);
      await write(transaction, sequence, after);
      return { next: first, size, epoch: after.epoch };
    });
    const nowMs = this.#database.env.clock.monotonicMs();
    return { ...result, left: result.size, takenMs: nowMs, checkedMs: nowMs };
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
