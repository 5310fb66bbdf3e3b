import type { Reads } from '@themisdb/base';
import type { Cached } from '@themisdb/storage';
import { blockBytes, rowsMax, sharedArena } from './arena.ts';
import type { Quantized } from './quantization.ts';
import type { ScoreHeap } from './score-heap.ts';

const headerBytes = 3 * 8 + 4;
const sharedScores = new Float64Array(rowsMax);

/** The number of vectors that the kernel can compare in one call. */
export function listLengthMax(rowBytes: number): number {
  return Math.min(rowsMax, Math.floor(blockBytes / rowBytes));
}

/** A `VectorList` whose rows are only copied. It has a single view, because views take more memory than a few rows. */
export interface CodePage extends Cached {
  readonly length: number;
  /** All bytes of the list. */
  readonly words: Int32Array;
}

/** @param bytes Must begin at the start of its buffer. */
export function codePageOf(bytes: Uint8Array, rowBytes: number): CodePage {
  return {
    length: bytes.length / (headerBytes + rowBytes),
    words: new Int32Array(bytes.buffer, 0, bytes.length / 4),
    byteLength: bytes.length + 250,
  };
}

/**
 * Reads a word of each part of a row, and returns their XOR. JavaScript has no prefetch, but the cache misses of a short
 * loop over many rows overlap, whereas those of `VectorList.copy` do not.
 */
export function touch({ words, length }: CodePage, row: number, rowBytes: number): number {
  const at = (headerBytes * length + row * rowBytes) >> 2;
  const header =
    words[2 * row]! ^
    words[2 * (length + row)]! ^
    words[2 * (2 * length + row)]! ^
    words[6 * length + row]!;
  return header ^ words[at]! ^ words[at + (rowBytes >> 3)]! ^ words[at + (rowBytes >> 2) - 1]!;
}

/** Up to `listLengthMax` quantized vectors in one buffer, which is also their format on disk. */
export class VectorList implements CodePage {
  readonly length: number;
  readonly rowBytes: number;
  readonly bytes: Uint8Array;
  readonly scales: Float64Array;
  readonly squares: Float64Array;
  /** The size of the quantization error. It exceeds the scale if a vector was quantized more than once. */
  readonly steps: Float64Array;
  readonly slots: Int32Array;
  readonly codes: Int8Array;
  readonly words: Int32Array;

  /** @param bytes Must begin at the start of its buffer. */
  constructor(bytes: Uint8Array, rowBytes: number) {
    const { buffer } = bytes;
    const length = bytes.length / (headerBytes + rowBytes);
    this.length = length;
    this.rowBytes = rowBytes;
    this.bytes = bytes;
    this.scales = new Float64Array(buffer, 0, length);
    this.squares = new Float64Array(buffer, 8 * length, length);
    this.steps = new Float64Array(buffer, 16 * length, length);
    this.slots = new Int32Array(buffer, 24 * length, length);
    this.codes = new Int8Array(buffer, headerBytes * length, rowBytes * length);
    this.words = new Int32Array(buffer, 0, bytes.length / 4);
  }

  static withLength(length: number, rowBytes: number): VectorList {
    return new VectorList(new Uint8Array(length * (headerBytes + rowBytes)), rowBytes);
  }

  get byteLength(): number {
    return this.bytes.length + 800;
  }

  /** Returns a vector as a view of the buffer. */
  at(row: number): Quantized {
    const numbers = this.codes.subarray(row * this.rowBytes, (row + 1) * this.rowBytes);
    return { numbers, scale: this.scales[row]!, square: this.squares[row]! };
  }

  set(row: number, { numbers, scale, square }: Quantized, slot: number, step?: number): void {
    this.codes.set(numbers, row * this.rowBytes);
    this.scales[row] = scale;
    this.squares[row] = square;
    this.steps[row] = step ?? scale;
    this.slots[row] = slot;
  }

  /** Returns a copy of up to `count` rows. */
  slice(first: number, count: number): VectorList {
    const part = VectorList.withLength(Math.min(count, this.length - first), this.rowBytes);
    for (let row = 0; row < part.length; row++) part.copy(row, this, first + row);
    return part;
  }

  /** Sets a row to a row of another list. */
  copy(row: number, from: CodePage, its: number): void {
    const { rowBytes } = this;
    const [source, target] = [from.words, this.words];
    let at = (headerBytes * from.length + its * rowBytes) >> 2;
    let to = (headerBytes * this.length + row * rowBytes) >> 2;
    // A view for `set` would cost more than copying a short vector.
    if (rowBytes > 256) target.set(source.subarray(at, at + (rowBytes >> 2)), to);
    else for (const end = at + (rowBytes >> 2); at < end;) target[to++] = source[at++]!;
    for (let part = 0; part < 3; part++) {
      at = 2 * (part * from.length + its);
      to = 2 * (part * this.length + row);
      target[to] = source[at]!;
      target[to + 1] = source[at + 1]!;
    }
    this.slots[row] = source[6 * from.length + its]!;
  }

  /** Copies the first vectors into the kernel's scratch space, for `compare`. Do not yield between the two. */
  load(count: number = this.length): void {
    const codes =
      count === this.length ? this.codes : this.codes.subarray(0, count * this.rowBytes);
    sharedArena().loadRows(codes, this.rowBytes);
  }

  /**
   * Scores the loaded vectors against `target`. A higher score is nearer. It is the negated squared distance if
   * `isDistance`, and otherwise the inner product.
   */
  compare(
    target: Quantized,
    isDistance: boolean,
    scores: Float64Array,
    count: number = this.length,
  ): void {
    const arena = sharedArena();
    arena.compare(arena.setTarget(target.numbers), this.rowBytes, count);
    const { products } = arena;
    const { scales, squares } = this;
    const { scale, square } = target;
    for (let row = 0; row < count; row++) {
      const product = products[row]! * scales[row]! * scale;
      scores[row] = isDistance ? 2 * product - squares[row]! - square : product;
    }
  }

  /** Adds the slots of the loaded vectors to a heap, which keeps the `count` with the best scores of `compare`. */
  keepNearest(target: Quantized, isDistance: boolean, nearest: ScoreHeap, count: number): void {
    const scores = sharedScores;
    this.compare(target, isDistance, scores);
    let least = nearest.size < count ? -Infinity : nearest.lowest;
    for (let row = 0; row < this.length; row++) {
      if (scores[row]! <= least) continue;
      nearest.push(this.slots[row]!, scores[row]!);
      if (nearest.size > count) nearest.pop();
      if (nearest.size === count) least = nearest.lowest;
    }
  }
}

/** Divides vectors into lists. Their slots are their positions in `vectors`, unless `slots` is given. */
export function listsOf(
  vectors: readonly Quantized[],
  rowBytes: number,
  slots?: readonly number[],
): VectorList[] {
  const lengthMax = listLengthMax(rowBytes);
  return Array.from({ length: Math.ceil(vectors.length / lengthMax) }, (_, n) => {
    const from = n * lengthMax;
    const list = VectorList.withLength(Math.min(lengthMax, vectors.length - from), rowBytes);
    for (let row = 0; row < list.length; row++)
      list.set(row, vectors[from + row]!, slots?.[from + row] ?? from + row);
    return list;
  });
}

/** The vectors of a segment, as the input for a new segment. */
export interface VectorSource {
  contents(): Reads<VectorContents>;
}

export interface VectorContents {
  /** The number of vectors, including deleted ones. */
  readonly count: number;
  /** The vector that was subtracted from all others; see `CodeTable`. */
  readonly origin: readonly number[] | undefined;
  /** Returns a function that reads copies of all vectors, and returns undefined at the end. */
  lists(): () => Reads<VectorList | undefined>;
}
