export interface WorkLoopDeps<Item> {
  readonly isStopped: () => boolean;
  readonly run: (batch: readonly Item[]) => Promise<void>;
  readonly done: (batch: readonly Item[]) => void;
  /** Called when `run` fails. The loop then stops without running the queued items. */
  readonly failed: (error: unknown) => void;
}

/** Runs one batch at a time; items that arrive meanwhile form the next one. */
export class WorkLoop<Item> {
  readonly #deps: WorkLoopDeps<Item>;
  #queue: Item[] = [];
  #running: Promise<void> | undefined;

  constructor(deps: WorkLoopDeps<Item>) {
    this.#deps = deps;
  }

  push(item: Item): void {
    this.#queue.push(item);
  }

  start(): void {
    if (this.#queue.length > 0) this.#running ??= this.#loop();
  }

  /** Resolves when the loop has no more batches to run. */
  async idle(): Promise<void> {
    await this.#running;
  }

  async #loop(): Promise<void> {
    const { isStopped, run, done, failed } = this.#deps;
    while (this.#queue.length > 0 && !isStopped()) {
      const batch = this.#queue;
      this.#queue = [];
      try {
        await run(batch);
      } catch (error) {
        failed(error);
        break;
      }
      done(batch);
    }
    this.#running = undefined;
  }
}
