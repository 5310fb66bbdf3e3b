import type { Prng } from '@themisdb/base';
import { blockBytes, sharedArena, type Arena } from './arena.ts';
import type { Metric } from './metric.ts';
import { likelyScore, quantize, rowBytesOf, ScoreBounds, type Quantized } from './quantization.ts';

export interface Code extends Quantized {
  /** The original vector. `origin` is the offset that was subtracted from it before it was quantized. */
  readonly vector: readonly number[];
  readonly origin: readonly number[] | undefined;
}

/** A query vector that is ready for comparison. */
export interface Target {
  readonly address: number;
  readonly scale: number;
  readonly square: number;
}

/**
 * The origin (see `CodeTable.#origin`) is computed from this many initial vectors, and never changes
 * afterwards.
 */
const originSamples = 127;

/**
 * An append-only table of quantized vectors. Their scores are approximate and serve to find candidates;
 * exact scores are computed from the records.
 */
export class CodeTable {
  count = 0;
  /** Set when memory ran out, which leaves the table incomplete. */
  isFull = false;
  readonly #dimension: number;
  readonly #metric: Metric;
  readonly #rowBytes: number;
  readonly #bounds: ScoreBounds;
  #arena: Arena | undefined;
  readonly #blocks: number[] = [];
  #addresses = new Uint32Array(64);
  #scales = new Float64Array(64);
  #squares = new Float64Array(64);
  /**
   * For the l2 metric, a vector that is subtracted from all others to keep their components small. This
   * does not change distances. It is the median of the first vectors, so that outliers have little
   * effect.
   */
  #origin: readonly number[] | undefined;
  /** The first vectors, until the origin is final. */
  #samples: (readonly number[])[] = [];

  constructor(dimension: number, metric: Metric) {
    this.#dimension = dimension;
    this.#metric = metric;
    this.#rowBytes = rowBytesOf(dimension);
    this.#bounds = new ScoreBounds(dimension, metric);
  }

  get bytes(): number {
    return this.#blocks.length * blockBytes + this.#addresses.length * 20;
  }

  add(vector: readonly number[]): void {
    this.#arena ??= this.#openArena();
    const perBlock = Math.floor(blockBytes / this.#rowBytes);
    if (this.count === this.#blocks.length * perBlock) {
      const block = this.#arena.tryAllocate();
      this.isFull = block === undefined;
      if (block === undefined) return;
      this.#blocks.push(block);
    }
    if (this.count === this.#addresses.length) this.#grow();
    this.#addresses[this.count] = this.#blocks.at(-1)! + (this.count % perBlock) * this.#rowBytes;
    this.#store(this.count++, vector);
    if (!this.#metric.isSimilarity && this.count <= originSamples) this.#addSample(vector);
  }

  #store(position: number, vector: readonly number[]): void {
    const { numbers, scale, square } = this.encode(vector);
    this.#arena!.bytes.set(numbers, this.#addresses[position]);
    this.#scales[position] = scale;
    this.#squares[position] = square;
  }

  /**
   * Adds a sample for the origin. After 1, 3, 7, … samples, the origin is recomputed and all vectors are
   * re-encoded.
   */
  #addSample(vector: readonly number[]): void {
    const samples = this.#samples;
    const count = samples.push(vector);
    if ((count & (count + 1)) !== 0) return;
    const column = new Float64Array(count);
    this.#origin = vector.map((_, i) => {
      for (let n = 0; n < count; n++) column[n] = samples[n]![i]!;
      return column.sort()[count >> 1]!;
    });
    samples.forEach((each, position) => this.#store(position, each));
    if (count === originSamples) this.#samples = [];
  }

  /**
   * Returns the shared WebAssembly memory. This table's blocks in it are freed only when the table is
   * garbage collected, so a search that is still running never reads freed memory.
   */
  #openArena(): Arena {
    const arena = sharedArena();
    arena.freeWhenCollected(this, this.#blocks);
    return arena;
  }

  encode(vector: readonly number[]): Code {
    const origin = this.#origin;
    const { numbers, scale, square } = quantize(vector, origin, this.#metric.name === 'cosine');
    return { numbers, scale, square, vector, origin };
  }

  get origin(): readonly number[] | undefined {
    return this.#origin;
  }

  /** Returns a stored vector as a view of the arena, which is valid until the arena grows. */
  at(position: number): Quantized {
    const address = this.#addresses[position]!;
    const numbers = this.#arena!.bytes.subarray(address, address + this.#rowBytes);
    return { numbers, scale: this.#scales[position]!, square: this.#squares[position]! };
  }

  /**
   * Loads a query vector into the shared scratch space. Load it again after every yield, because another
   * search may overwrite it.
   */
  load(code: Code): Target {
    const { numbers, scale, square } =
      code.origin === this.#origin ? code : this.encode(code.vector);
    return { address: this.#arena?.setTarget(numbers) ?? 0, scale, square };
  }

  /** Returns a stored vector displaced by `distance` in a random direction. */
  moved(position: number, distance: number, random: Prng): Code {
    const address = this.#addresses[position]!;
    const numbers = this.#arena!.bytes.subarray(address, address + this.#dimension);
    const scale = this.#scales[position]!;
    const direction = Array.from(numbers, () => random.float() + random.float() - 1);
    const step = distance / Math.hypot(...direction);
    const origin = this.#origin;
    return this.encode(
      direction.map((each, i) => numbers[i]! * scale + each * step + (origin?.[i] ?? 0)),
    );
  }

  distance(a: number, b: number): number {
    const scores = new Float64Array(1);
    this.compare(this.targetAt(a), Int32Array.of(b), 1, scores);
    const squares = this.#squares[a]! + this.#squares[b]!;
    return Math.sqrt(
      Math.max(0, this.#metric.isSimilarity ? squares - 2 * scores[0]! : -scores[0]!),
    );
  }

  /** Returns a stored vector as a comparison target. */
  targetAt(position: number): Target {
    return {
      address: this.#addresses[position]!,
      scale: this.#scales[position]!,
      square: this.#squares[position]!,
    };
  }

  /**
   * Compares `target` with the vectors at the first `count` positions (at most `rowsMax`), and writes the results to
   * `scores`. A higher score is nearer. For l2, the score is the negated squared distance.
   */
  compare(target: Target, positions: Int32Array, count: number, scores: Float64Array): void {
    const { rows, products } = this.#arena!;
    for (let i = 0; i < count; i++) rows[i] = this.#addresses[positions[i]!]!;
    this.#arena!.compare(target.address, this.#rowBytes, count);
    const isDistance = !this.#metric.isSimilarity;
    for (let i = 0; i < count; i++) {
      const position = positions[i]!;
      const product = products[i]! * this.#scales[position]! * target.scale;
      scores[i] = isDistance ? 2 * product - this.#squares[position]! - target.square : product;
    }
  }

  /** Converts the approximate score of a stored vector to an upper bound on its exact score. */
  upperBound(target: Target, position: number, score: number): number {
    return this.#bounds.upper(target, this.#scales[position]!, this.#squares[position]!, score);
  }

  /** Returns a likely lower bound of a vector's exact score: slightly less than its estimated score. */
  likelyScore(code: Code, position: number, bound: number): number {
    const scores = new Float64Array(1);
    this.compare(this.load(code), Int32Array.of(position), 1, scores);
    return likelyScore(scores[0]!, bound);
  }

  #grow(): void {
    const length = this.#addresses.length * 2;
    this.#addresses = longer(this.#addresses, new Uint32Array(length));
    this.#scales = longer(this.#scales, new Float64Array(length));
    this.#squares = longer(this.#squares, new Float64Array(length));
  }
}

function longer<T extends Uint32Array | Float64Array>(old: T, next: T): T {
  next.set(old);
  return next;
}
