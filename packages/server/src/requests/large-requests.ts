import {
  Quota,
  throwIfAborted,
  type Abortable,
  type Holder,
  type Lease,
  type TimerHandle,
  type Timers,
} from '@themisdb/base';

/** Smaller requests are never queued. */
export const largeBytesMin: number = 64 * 1024;
/** While it is parsed and runs, a request takes up to about this many times its size. */
const expansion = 16;
/** The first waiter proceeds after this time in any case, because the running requests may be waiting for its locks. */
const stallMs = 1000;

interface Waiter {
  readonly lease: Lease;
  readonly bytes: number;
  readonly proceed: () => void;
}

/**
 * Makes large requests take turns before they are received. Received all at once, they would use up the working memory
 * and be refused. Users share the turns as they share that memory.
 */
export class LargeRequests {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #inProgress: Quota;
  readonly #waiters = new Set<Waiter>();
  #stall: { readonly first: Waiter; readonly timer: TimerHandle } | undefined;

  constructor(timers: Pick<Timers, 'after'>, workingBytes: number) {
    this.#timers = timers;
    this.#inProgress = new Quota(Math.ceil(workingBytes / expansion));
  }

  /** Waits for the turn of a request, and returns the function that ends it. @throws The reason of `signal`. */
  async enter(holder: Holder | undefined, size: number, signal: Abortable): Promise<() => void> {
    throwIfAborted(signal);
    const lease = this.#inProgress.lease(holder);
    const bytes = Math.min(size, this.#inProgress.leaseMax / 2);
    const leave = (): void => {
      lease.close();
      this.#advance();
    };
    await new Promise<void>((resolve) => {
      const proceed = (): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', proceed);
        resolve();
      };
      const waiter = { lease, bytes, proceed };
      signal.addEventListener('abort', proceed);
      this.#waiters.add(waiter);
      this.#advance();
    });
    if (signal.aborted) leave();
    throwIfAborted(signal);
    return leave;
  }

  #advance(): void {
    for (const { lease, bytes, proceed } of this.#waiters) if (lease.tryCharge(bytes)) proceed();
    const [first] = this.#waiters;
    if (first === this.#stall?.first) return;
    this.#stall?.timer.cancel();
    this.#stall = first && {
      first,
      timer: this.#timers.after(stallMs, () => {
        first.proceed();
        this.#advance();
      }),
    };
  }
}
