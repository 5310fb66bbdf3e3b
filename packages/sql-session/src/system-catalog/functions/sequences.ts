import { assert, fromInteger, type Awaitable, type Numeric } from '@themisdb/base';
import { withResolved, type Session } from '@themisdb/database';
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
import { ownersOfSequence, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import type { Draws } from './draws.ts';

/** The state as `setval` takes it. Unlike the stored position, it does not depend on the increment. */
interface LastValue {
  readonly last: bigint;
  readonly isCalled: boolean;
}

interface PrivateState extends LastValue {
  /** The restart from which the values stem, if any, with the state that a rollback of it restores. */
  readonly restart?: { readonly before: PrivateState | undefined } | undefined;
}

const noStates: ReadonlyMap<number, PrivateState> = new Map();

type Position = Omit<SequenceState, 'epoch'>;

function lastValueAt(sequence: CollectionInfo, { next, isCalled }: Position): LastValue {
  return { last: isCalled ? next - incrementOf(sequence) : next, isCalled };
}

function positionAfter(sequence: CollectionInfo, { last, isCalled }: LastValue): Position {
  return { next: isCalled ? last + incrementOf(sequence) : last, isCalled };
}

/** The session on whose behalf a sequence is changed. */
export interface SequenceUser {
  readonly access: Session;
  readonly lockSession: string;
  readonly isConnection: boolean;
  /** The limits of the running statement for a wait. */
  lockWait(): LockWait;
  /** Estimates how many rows the running statement inserts. */
  insertedRows(): number;
  /** See `SequenceWaiter.codeDepth`. */
  readonly codeDepth: number;
}

/** Whether the present role may learn the values of a sequence. A permission on a table includes its sequences, but a privilege does not. */
export function seesValuesOf(sequence: CollectionInfo, session: Session, whole: Catalog): boolean {
  const { principal } = session.caller;
  if (principal.type === 'unrestricted') return true;
  const request = { permission: 'entity:read', namespace: session.namespace } as const;
  return (
    session.isAllowed(withResolved(principal, [sequence.oid]), {
      ...request,
      collection: sequence.name,
      privilege: 'rU',
    }) ||
    ownersOfSequence(whole, sequence).some(({ name }) =>
      session.privileges.hasRight(principal, { ...request, collection: name }),
    )
  );
}

/** The results of `currval`, by the oid of the sequence, and the sequence of `lastval`. */
export interface DrawnValues {
  readonly byOid: Map<number, Numeric>;
  lastOid?: number;
}

/** Other sessions cannot see a sequence that a transaction has changed, so its state is kept here until the commit. */
export class SessionSequences {
  /** Surrounds each draw of a statement that may be shipped, or has been. */
  aroundDraw:
    ((sequence: CollectionInfo, draw: () => Awaitable<Numeric>) => Awaitable<Numeric>) | undefined;
  /** Set while a statement may run on a replica that is behind, so that its repetition leaves no gap. */
  reusable: Draws | undefined;
  readonly #shared: Sequences;
  readonly #user: SequenceUser;
  readonly #waiter: SequenceWaiter;
  /** By the id of the sequence. */
  readonly #private = new Map<number, PrivateState>();
  #drawn: DrawnValues = { byOid: new Map() };
  /** Whether a mark shares `#drawn`, which must then be copied before it changes. */
  #isDrawnMarked = false;

  constructor(shared: Sequences, user: SequenceUser) {
    this.#shared = shared;
    this.#user = user;
    this.#waiter = {
      lockSession: () => user.lockSession,
      lockWait: () => user.lockWait(),
      wait: (renewal) => user.access.caller.wait(renewal),
      expectedDraws: () => user.insertedRows(),
      codeDepth: () => user.codeDepth,
      keepsCache: user.isConnection,
    };
  }

  /** The caller may change the result. */
  get drawn(): DrawnValues {
    if (this.#isDrawnMarked) this.#drawn = { ...this.#drawn, byOid: new Map(this.#drawn.byOid) };
    this.#isDrawnMarked = false;
    return this.#drawn;
  }

  /** Takes over what a shipped statement has drawn. */
  adoptDrawn(current: Iterable<readonly [number, Numeric]>, lastOid: number | null): void {
    for (const [oid, value] of current) {
      this.drawn.byOid.set(oid, value);
      this.#shared.dropCache(oid, value, this.#waiter);
    }
    if (lastOid !== null) this.drawn.lastOid = lastOid;
  }

  /** Returns the present values, for `restoreDrawn`. */
  markDrawn(): DrawnValues {
    this.#isDrawnMarked = true;
    return this.#drawn;
  }

  restoreDrawn(marked: DrawnValues): void {
    this.#drawn = marked;
    this.#isDrawnMarked = true;
  }

  get privateCount(): number {
    return this.#private.size;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo): Awaitable<Numeric> {
    if (this.#isPrivate(sequence)) return this.#nextPrivate(sequence);
    const draw = (): Awaitable<Numeric> => this.#shared.next(sequence, this.#waiter);
    return (this.aroundDraw ?? this.reusable?.next)?.(sequence, draw) ?? draw();
  }

  /** DISCARD SEQUENCES. */
  discard(): void {
    this.#drawn = { byOid: new Map() };
    this.#shared.discard(this.#waiter);
  }

  endStatement(): void {
    this.#shared.endStatement(this.#waiter);
  }

  async #nextPrivate(sequence: CollectionInfo): Promise<Numeric> {
    const position = positionAfter(sequence, await this.#privateState(sequence));
    const { first } = drawValues(sequence, { ...position, epoch: 0 }, 1n);
    await this.set(sequence, first, true);
    return fromInteger(first);
  }

  async state(sequence: CollectionInfo): Promise<LastValue> {
    return this.#isPrivate(sequence)
      ? await this.#privateState(sequence)
      : lastValueAt(sequence, await this.#shared.position(sequence));
  }

  /** Returns the newest state of a sequence whose definition the statement has just changed from `old`. */
  async takeOver(old: CollectionInfo): Promise<LastValue> {
    const position = this.#private.has(old.id) ? undefined : await this.#shared.reclaim(old);
    return position === undefined ? await this.#privateState(old) : lastValueAt(old, position);
  }

  /** Makes `last` the next value, or with `isCalled` the previous one. */
  async set(sequence: CollectionInfo, last: bigint, isCalled: boolean): Promise<void> {
    const { id } = sequence;
    this.reusable = undefined;
    if (this.#isPrivate(sequence))
      this.#private.set(id, { last, isCalled, restart: this.#private.get(id)?.restart });
    else
      await this.#shared.set(sequence, positionAfter(sequence, { last, isCalled }), this.#waiter);
  }

  /** Like `set`, for a sequence whose definition the transaction has changed. A rollback undoes it. */
  restart(sequence: CollectionInfo, last: bigint, isCalled: boolean = false): void {
    assert(this.#isPrivate(sequence), 'a restart comes with a new definition');
    const before = this.#private.get(sequence.id);
    this.#private.set(sequence.id, { last, isCalled, restart: { before } });
  }

  /** Writes the private states, just before the commit. */
  async publish(transaction: Transaction): Promise<void> {
    for (const [id, state] of this.#private) {
      const sequence = transaction.catalog.byId(id);
      if (sequence !== undefined)
        await overwriteSequence(transaction, sequence, positionAfter(sequence, state));
    }
  }

  /** For a savepoint. */
  mark(): ReadonlyMap<number, PrivateState> {
    return this.#private.size === 0 ? noStates : new Map(this.#private);
  }

  /** Undoes the restarts after a mark. As in PostgreSQL, `nextval` and `setval` stay in effect. */
  rollBackTo(marked: ReadonlyMap<number, PrivateState>): void {
    for (const id of this.#private.keys()) {
      let state = this.#private.get(id);
      while (state?.restart !== undefined && state.restart !== marked.get(id)?.restart)
        state = state.restart.before;
      if (state !== undefined && (marked.has(id) || this.#isPrivate({ id })))
        this.#private.set(id, state);
      else this.#private.delete(id);
    }
  }

  endTransaction(): void {
    if (this.#private.size > 0) this.#private.clear();
  }

  #isPrivate({ id }: Pick<CollectionInfo, 'id'>): boolean {
    return this.#user.access.schemaTransaction?.schema!.excludesWriters(id) === true;
  }

  async #privateState(sequence: CollectionInfo): Promise<LastValue> {
    return (
      this.#private.get(sequence.id) ??
      lastValueAt(sequence, await readSequence(this.#user.access.schemaTransaction!, sequence))
    );
  }
}
