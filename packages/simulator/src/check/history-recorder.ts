import type { Process } from './history/history.ts';
import { pairEvents, type History, type HistoryEvent } from './history-events.ts';
import type { Step } from './list-append/transaction.ts';
import type { RegisterInput, RegisterOutput } from './register.ts';

/**
 * Records what the clients of a simulation observe. Events are ordered by when they are recorded, which
 * is exact in a single thread and finer than virtual time, where many events share a timestamp.
 */
export class HistoryRecorder {
  readonly #events: HistoryEvent[] = [];

  /** Records the start of a register operation. The previous invocation of the process must have ended. */
  invokeOperation(process: Process, key: string, input: RegisterInput): void {
    this.#events.push({ type: 'invoke', process, key, input });
  }

  /**
   * Records the start of a transaction. `steps` must include all appends, unless they are passed to
   * `unknown` later.
   */
  invokeTransaction(process: Process, steps: readonly Step[]): void {
    this.#events.push({ type: 'invoke', process, steps });
  }

  operationOk(process: Process, output: RegisterOutput): void {
    this.#events.push({ type: 'ok', process, output });
  }

  /** Records a successful commit. `steps` lists all steps, including the values that were read. */
  transactionOk(process: Process, steps: readonly Step[]): void {
    this.#events.push({ type: 'ok', process, steps });
  }

  /** Records that the invocation certainly had no effect. */
  failed(process: Process): void {
    this.#events.push({ type: 'failed', process });
  }

  /**
   * Records that the invocation may have taken effect, or may do so later. For a transaction, `steps`
   * lists the known steps.
   */
  unknown(process: Process, steps?: readonly Step[]): void {
    this.#events.push({ type: 'unknown', process, steps });
  }

  events(): readonly HistoryEvent[] {
    return this.#events;
  }

  /** The history so far; invocations that have not ended have an unknown outcome. */
  history(): History {
    return pairEvents(this.#events);
  }
}
