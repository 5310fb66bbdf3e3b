import { assert, fromInteger, type Awaitable, type Numeric } from '@themisdb/base';
import type { Session } from '@themisdb/database';
import {
  drawValues,
  incrementOf,
  overwriteSequence,
  readSequence,
  type LockWait,
  type Sequences,
  type SequenceState,
  type SequenceWaiter,
  type Transaction,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';

interface PrivateState extends SequenceState {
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
  /** The results of `currval`, by the oid of the sequence, and of `lastval`. */
  readonly drawn: { readonly byOid: Map<number, Numeric>; last?: Numeric } = { byOid: new Map() };
  /** Surrounds each draw of a statement that may be shipped, or has been. */
  aroundDraw:
    ((sequence: CollectionInfo, draw: () => Awaitable<Numeric>) => Awaitable<Numeric>) | undefined;
  readonly #shared: Sequences;
  readonly #user: SequenceUser;
  readonly #waiter: SequenceWaiter;
  /** By the id of the sequence. */
  readonly #private = new Map<number, PrivateState>();

  constructor(shared: Sequences, user: SequenceUser) {
    this.#shared = shared;
    this.#user = user;
    this.#waiter = {
      lockSession: () => user.lockSession,
      lockWait: () => user.lockWait(),
      wait: (renewal) => user.session.caller.wait(renewal),
    };
  }

  get privateCount(): number {
    return this.#private.size;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  async next(sequence: CollectionInfo): Promise<Numeric> {
    if (!this.#isPrivate(sequence)) {
      return await (this.aroundDraw?.(
        sequence,
        this.#shared.next.bind(this.#shared, sequence, this.#waiter),
      ) ?? this.#shared.next(sequence, this.#waiter));
    }
    const { first, after } = drawValues(sequence, await this.#privateState(sequence), 1n);
    this.#private.set(sequence.id, { ...this.#private.get(sequence.id), ...after });
    return fromInteger(first);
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
    else await this.#shared.set(sequence, position, this.#waiter);
  }

  /** Restarts a sequence whose definition the transaction has changed. */
  restart(sequence: CollectionInfo, next: bigint): Promise<void> {
    assert(this.#isPrivate(sequence), 'a restart comes with a new definition');
    return this.set(sequence, next);
  }

  /** Writes the private states, just before the commit. */
  async publish(transaction: Transaction): Promise<void> {
    for (const [id, state] of this.#private) {
      const sequence = transaction.catalog.byId(id);
      if (sequence !== undefined) await overwriteSequence(transaction, sequence, state);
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
    return this.#user.session.schemaTransaction?.schema!.excludesWriters(id) === true;
  }

  async #privateState(sequence: CollectionInfo): Promise<SequenceState> {
    return (
      this.#private.get(sequence.id) ??
      (await readSequence(this.#user.session.schemaTransaction!, sequence))
    );
  }
}
