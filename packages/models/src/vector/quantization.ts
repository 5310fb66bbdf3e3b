import type { Metric } from './metric.ts';

/** A scalar-quantized vector: 8 bits per component, with a per-vector scale. */
export interface Quantized {
  /** Padded with zeros to `rowBytesOf` the dimension. */
  readonly numbers: Int8Array;
  readonly scale: number;
  /** The squared norm of the quantized vector. */
  readonly square: number;
}

const greatest = 127;
/** The number of standard deviations of quantization error that the score bounds allow for. */
const deviations = 5;

/** The size of a quantized vector, which the kernel requires to be a multiple of 16 bytes. */
export function rowBytesOf(dimension: number): number {
  return Math.ceil(dimension / 16) * 16;
}

/**
 * Quantizes the difference between a vector and an origin.
 * @param isNormalized Scales the result to length 1, as the cosine needs.
 */
export function quantize(
  vector: ArrayLike<number>,
  origin: ArrayLike<number> | undefined,
  isNormalized: boolean,
): Quantized {
  const { length } = vector;
  const numbers = new Int8Array(rowBytesOf(length));
  let largest = 0;
  for (let i = 0; i < length; i++)
    largest = Math.max(largest, Math.abs(vector[i]! - (origin?.[i] ?? 0)));
  if (largest === 0) return { numbers, scale: 0, square: 0 };
  let squares = 0;
  for (let i = 0; i < length; i++) {
    const code = Math.round(((vector[i]! - (origin?.[i] ?? 0)) / largest) * greatest);
    numbers[i] = code;
    squares += code * code;
  }
  const scale = isNormalized ? 1 / Math.sqrt(squares) : largest / greatest;
  return { numbers, scale, square: squares * scale * scale };
}

/**
 * Converts approximate scores to upper bounds on the exact scores. Each component has a random error of up to half a
 * quantization step, so the total error is roughly normally distributed. A bound depends only on the two vectors, so
 * that one coarsely quantized vector does not loosen the bounds of the others.
 */
export class ScoreBounds {
  readonly #isSimilarity: boolean;
  /**
   * An upper bound on the squared length of a vector's quantization error, in units of the error
   * variance of one component.
   */
  readonly #errorSquares: number;

  constructor(dimension: number, metric: Metric) {
    this.#isSimilarity = metric.isSimilarity;
    this.#errorSquares = (Math.sqrt(dimension) + deviations) ** 2;
  }

  /** `step` and `square` are the quantization step and the squared norm of the stored vector. */
  upper(
    target: Pick<Quantized, 'scale' | 'square'>,
    step: number,
    square: number,
    score: number,
  ): number {
    const { scale } = target;
    if (this.#isSimilarity) {
      const variance = (scale * scale * square + step * step * target.square) / 12;
      return score + deviations * Math.sqrt(variance);
    }
    // For a true difference d with quantization error e, the score is -(|d|² + 2 d·e + |e|²). Solve
    // this for |d|.
    const variance = (scale * scale + step * step) / 12;
    const rest = -score - this.#errorSquares * variance;
    // The two vectors may be identical. Return a bound above the best possible score of 0, so that the
    // search reads all such candidates before it returns any of them.
    if (rest <= 0) return Number.MIN_VALUE;
    const margin = deviations * Math.sqrt(variance);
    return -((Math.sqrt(margin * margin + rest) - margin) ** 2);
  }
}

/** Returns a likely lower bound of an exact score: slightly less than its estimate. */
export function likelyScore(estimate: number, upperBound: number): number {
  return estimate - (upperBound - estimate) / 4;
}
