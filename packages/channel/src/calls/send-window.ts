/**
 * Returns how much of the flow-control window a chunk uses up: its length plus a constant overhead, so that
 * empty chunks are not free.
 */
export function costOf(chunk: Uint8Array): number {
  return chunk.length + 32;
}

/**
 * The flow-control window of one stream. A chunk may be sent while any credit is left, so that a
 * chunk larger than the window gets through too; later credit makes up for the deficit.
 */
export class SendWindow {
  #left: number;
  #error: unknown;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(bytes: number) {
    this.#left = bytes;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The reason that was given to `close`. */
  get error(): unknown {
    return this.#error;
  }

  /** Resolves when a chunk may be sent or the window is closed. */
  async open(): Promise<void> {
    while (this.#left <= 0 && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  take(chunk: Uint8Array): void {
    this.#left -= costOf(chunk);
  }

  grant(bytes: number): void {
    this.#left += bytes;
    this.#wake?.();
  }

  /** Stops the stream because the reader wants no more chunks. */
  close(error: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#error = error;
    this.#wake?.();
  }
}
