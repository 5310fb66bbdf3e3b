import { kernelCode } from './kernel-code.ts';

/** Memory is allocated in blocks of this size. */
export const blockBytes: number = 256 * 1024;
const pageBytes = 65_536;
/** The maximum number of rows that the kernel compares in one call. */
export const rowsMax = 1024;
/** The maximum size of a query, which is that of its tables for sketches. */
const targetBytes = 65_536;
const targetAt = 0;
const rowsAt = targetBytes;
const productsAt: number = rowsAt + rowsMax * 4;
const loadedAt: number = blockBytes;

type Compare = (
  target: number,
  bytes: number,
  rows: number,
  count: number,
  products: number,
) => void;

type Estimate = (
  tables: number,
  tablesEnd: number,
  groups: number,
  end: number,
  bounds: number,
  base: number,
  unit: number,
  shift: number,
) => void;

/**
 * The WebAssembly memory (at most 4 GiB) shared by all vector indexes of the process, and the kernel
 * that operates on it. The first block is scratch space for the current call. It holds the query vector,
 * the addresses of the stored vectors (rows) to compare it with, and the results. The second block holds copies of
 * the vectors or sketches of a segment on disk.
 */
export class Arena {
  readonly #memory = new WebAssembly.Memory({
    initial: (2 * blockBytes) / pageBytes,
    maximum: 65_536,
  });
  readonly #compare: Compare;
  readonly #estimate: Estimate;
  #bounds!: Float32Array;
  #unsigned!: Uint8Array;
  readonly #free: number[] = [];
  readonly #owners = new FinalizationRegistry<readonly number[]>((blocks) => {
    this.#free.push(...blocks);
  });
  bytes!: Int8Array;
  /** The kernel's input: the addresses of the rows to compare. */
  rows!: Uint32Array;
  /** The kernel's output: the dot product of each row with the target. */
  products!: Int32Array;

  constructor() {
    const code = Uint8Array.from(atob(kernelCode), (character) => character.charCodeAt(0));
    const imports = { arena: { memory: this.#memory } };
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(code), imports);
    this.#compare = exports['compare'] as Compare;
    this.#estimate = exports['estimate'] as Estimate;
    this.#refreshViews();
  }

  /** Allocates a block and returns its address, or undefined if memory is exhausted. */
  tryAllocate(): number | undefined {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    const address = this.#memory.buffer.byteLength;
    try {
      this.#memory.grow(blockBytes / pageBytes);
    } catch (error) {
      if (error instanceof RangeError) return undefined;
      throw error;
    }
    this.#refreshViews();
    return address;
  }

  /** Frees the blocks after their owner has been garbage collected. */
  freeWhenCollected(owner: object, blocks: readonly number[]): void {
    this.#owners.register(owner, blocks);
  }

  /** Copies a query vector into the scratch space and returns its address. The next call overwrites it. */
  setTarget(code: Int8Array): number {
    this.bytes.set(code, targetAt);
    return targetAt;
  }

  /** Copies at most one block of rows into the scratch space, and sets `rows` to their addresses. */
  loadRows(codes: Int8Array, rowBytes: number): void {
    const { bytes, rows } = this;
    bytes.set(codes, loadedAt);
    for (let i = 0; i * rowBytes < codes.length; i++) rows[i] = loadedAt + i * rowBytes;
  }

  /**
   * Computes the dot product of the vector at the address `target` with each of the first `count`
   * vectors in `rows`, and stores the results in `products`.
   */
  compare(target: number, rowBytes: number, count: number): void {
    if (count > 0) this.#compare(target, rowBytes, rowsAt, count, productsAt);
  }

  /** Bounds the scores of the sketches of one list, by the tables that `setTarget` has stored. See `SketchTarget`. */
  estimate(
    sketches: Uint8Array,
    rowBytes: number,
    base: number,
    unit: number,
    shift: number,
  ): Float32Array {
    this.#unsigned.set(sketches, loadedAt);
    const tablesEnd = targetAt + 4 * rowBytes;
    const end = loadedAt + sketches.length;
    this.#estimate(targetAt, tablesEnd, loadedAt, end, productsAt, base, unit, shift);
    return this.#bounds;
  }

  /** Recreates the typed array views, which growing the memory detaches. */
  #refreshViews(): void {
    const { buffer } = this.#memory;
    this.bytes = new Int8Array(buffer);
    this.#unsigned = new Uint8Array(buffer);
    this.#bounds = new Float32Array(buffer, productsAt, rowsMax);
    this.rows = new Uint32Array(buffer, rowsAt, rowsMax);
    this.products = new Int32Array(buffer, productsAt, rowsMax);
  }
}

let shared: Arena | undefined;

/** Returns the process-wide arena, creating it on first use. */
export function sharedArena(): Arena {
  return (shared ??= new Arena());
}
