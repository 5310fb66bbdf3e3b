import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import type { Extent, TemporaryFile } from '../spill/spill-folder.ts';

const chunkEdgesMax = 8192;

/** The edges of a graph as pairs of vertex numbers. They move to disk when memory is short. */
export class EdgeList {
  readonly #run: Execution;
  readonly #nodeId: number;
  readonly #held: QueryAccount;
  readonly #chunkLength: number;
  /** The edges are those on disk, followed by the full chunks in memory and then the open one. */
  readonly #extents: Extent[] = [];
  #full: Uint32Array[] = [];
  #open: Uint32Array;
  #length = 0;
  #file: TemporaryFile | undefined;

  constructor(run: Execution, nodeId: number) {
    this.#run = run;
    this.#nodeId = nodeId;
    this.#held = run.memory.open();
    this.#chunkLength = 2 * Math.min(chunkEdgesMax, Math.ceil(run.memory.blockBytes / 8));
    this.#open = new Uint32Array(this.#chunkLength);
  }

  add(from: number, to: number): void {
    this.#open[this.#length++] = from;
    this.#open[this.#length++] = to;
    if (this.#length < this.#chunkLength) return;
    this.#held.charge(this.#open.byteLength);
    this.#full.push(this.#open);
    this.#open = new Uint32Array(this.#chunkLength);
    this.#length = 0;
  }

  /** Must be called after each batch of edges. */
  async spillIfNeeded(): Promise<void> {
    if (this.#held.fits()) return;
    const run = this.#run;
    this.#file ??= run.temporaryFile();
    for (const chunk of this.#full) {
      const extent = await this.#file.append(new Uint8Array(chunk.buffer));
      this.#extents.push(extent);
      run.noteSpill(this.#nodeId, extent.length);
      if (run.checkpoint()) await run.pause();
    }
    this.#full = [];
    this.#held.release();
  }

  /** Calls `visit` for each edge in the order of `add`, yielding to the event loop between time slices. */
  async forEach(visit: (from: number, to: number) => void): Promise<void> {
    const run = this.#run;
    for (const part of [...this.#extents, ...this.#full, this.#open.subarray(0, this.#length)]) {
      // The copy is aligned.
      const chunk =
        part instanceof Uint32Array
          ? part
          : new Uint32Array((await this.#file!.read(part)).slice().buffer);
      for (let i = 0; i < chunk.length; i += 2) visit(chunk[i]!, chunk[i + 1]!);
      if (run.checkpoint()) await run.pause();
    }
  }
}
