import {
  fromInteger,
  type Awaitable,
  type Env,
  type Numeric,
  type TimerHandle,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { SequencePosition, Sequences, SequenceWaiter } from '@themisdb/storage';
import type { OwnerServices } from './owner-services.ts';
import { loanMs, type SentPosition, type SentWaiter } from './owner-requests.ts';

/** A statement takes blocks of values once it has drawn this many, or expects to. */
const batchMin = 8;
const blockMax = 8192;
/** A sequence with fewer values lends none, because a gap could make it end or cycle early. */
const lentValuesMin = 10_000_000n;

/** Values that the owner has lent to one statement. */
interface Block {
  readonly loan: number;
  readonly schemaVersion: number;
  readonly waiter: SequenceWaiter;
  readonly expiresMs: number;
  readonly timer: TimerHandle;
  /** Last first. */
  readonly unused: bigint[];
}

/**
 * The sequences of a session process. The owner hands out every value, so that values rise across all connections. A statement
 * with many rows borrows blocks, and gives back the rest at its end. It uses a block for `loanMs` at most, and a change
 * of the sequence waits for that time.
 */
export class RemoteSequences implements Sequences {
  readonly #owner: OwnerServices;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #catchUp: () => Awaitable<void>;
  /** By the id of the sequence. All sessions of the process draw from it. */
  readonly #blocks = new Map<number, Block>();
  /** The number of draws by the running statement of each session, by the id of the sequence. */
  readonly #counts = new WeakMap<SequenceWaiter, Map<number, number>>();

  constructor(
    owner: OwnerServices,
    env: Pick<Env, 'clock' | 'timers'>,
    catchUp: () => Awaitable<void>,
  ) {
    this.#owner = owner;
    this.#env = env;
    this.#catchUp = catchUp;
  }

  next(sequence: CollectionInfo, waiter: SequenceWaiter): Awaitable<Numeric> {
    const { id, schemaVersion } = sequence;
    const drawn = this.#countDraw(id, waiter);
    const block = this.#blocks.get(id);
    const isUsable =
      block?.schemaVersion === schemaVersion && this.#env.clock.monotonicMs() < block.expiresMs;
    const value = isUsable ? block.unused.pop() : undefined;
    return value === undefined ? this.#draw(sequence, waiter, drawn) : fromInteger(value);
  }

  endStatement(waiter: SequenceWaiter): void {
    for (const id of this.#counts.get(waiter)?.keys() ?? [])
      if (this.#blocks.get(id)?.waiter === waiter) this.#giveBack(id);
    this.#counts.delete(waiter);
  }

  async release(): Promise<void> {
    await this.#owner.ask('releaseSequences', null);
    await this.#catchUp();
  }

  async position({ id }: CollectionInfo): Promise<SequencePosition> {
    this.#giveBack(id);
    return positionOf(await this.#owner.ask('sequencePosition', id));
  }

  async reclaim({ id }: CollectionInfo): Promise<SequencePosition | undefined> {
    this.#giveBack(id);
    const position = await this.#owner.ask('reclaimSequence', id);
    return position === null ? undefined : positionOf(position);
  }

  async set(
    { id }: CollectionInfo,
    { next, isCalled }: SequencePosition,
    waiter: SequenceWaiter,
  ): Promise<void> {
    this.#giveBack(id);
    const position = { next: String(next), isCalled };
    await this.#wait(
      waiter,
      this.#owner.ask('setSequence', { id, position, waiter: sent(waiter) }),
    );
    await this.#catchUp();
  }

  /** Returns the number of the statement's earlier draws. */
  #countDraw(id: number, waiter: SequenceWaiter): number {
    if (waiter.expectedDraws === undefined) return 0;
    const counts = this.#counts.get(waiter) ?? new Map<number, number>();
    const drawn = counts.get(id) ?? 0;
    this.#counts.set(waiter, counts.set(id, drawn + 1));
    return drawn;
  }

  async #draw(sequence: CollectionInfo, waiter: SequenceWaiter, drawn: number): Promise<Numeric> {
    const { id, schemaVersion } = sequence;
    const { clock, timers } = this.#env;
    const total = waiter.expectedDraws?.() ?? 1;
    const wanted = total > drawn && total >= batchMin ? total - drawn : drawn;
    const count = wanted < batchMin || isShort(sequence) ? 1 : Math.min(wanted, blockMax);
    const expiresMs = clock.monotonicMs() + loanMs;
    this.#giveBack(id);
    const asking = this.#owner.ask('drawValues', { id, count, waiter: sent(waiter) });
    // The loan must end even if the statement has been cancelled meanwhile.
    const keeping = asking.then(({ values: [first, ...rest], loan }) => {
      if (loan !== undefined) {
        this.#giveBack(id);
        const timer = timers.after(loanMs, () => this.#giveBack(id));
        const unused = rest.map(BigInt).reverse();
        this.#blocks.set(id, { loan, schemaVersion, waiter, expiresMs, timer, unused });
      }
      return fromInteger(BigInt(first!));
    });
    return await this.#wait(waiter, keeping);
  }

  #giveBack(id: number): void {
    const block = this.#blocks.get(id);
    if (block === undefined) return;
    this.#blocks.delete(id);
    block.timer.cancel();
    this.#owner.tell('endLoan', { loan: block.loan, unused: block.unused.reverse().map(String) });
  }

  /** The wait ends with the statement, also if the owner is still waiting for a lock. */
  async #wait<Result>(waiter: SequenceWaiter, asking: Promise<Result>): Promise<Result> {
    await waiter.wait(asking.then(() => true));
    return await asking;
  }
}

function isShort({ sql }: CollectionInfo): boolean {
  const { min, max, increment } = sql!.sequence!;
  const steps = (BigInt(max) - BigInt(min)) / BigInt(increment);
  return steps < lentValuesMin && -steps < lentValuesMin;
}

function sent(waiter: SequenceWaiter): SentWaiter {
  return { session: waiter.lockSession(), timeoutMs: waiter.lockWait().timeoutMs ?? null };
}

function positionOf({ next, isCalled }: SentPosition): SequencePosition {
  return { next: BigInt(next), isCalled };
}
