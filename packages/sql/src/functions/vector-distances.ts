/** pgvector's distances. They take typed arrays, which are never boxed, so that a kernel can pass them the stored floats. */

/** The vectors have the same length. */
export type VectorDistance = (a: Float64Array, b: Float64Array) => number;

export function innerProduct(a: Float64Array, b: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i]! * b[i]!;
  return sum;
}

function l1Distance(a: Float64Array, b: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += Math.abs(a[i]! - b[i]!);
  return sum;
}

function l2Distance(a: Float64Array, b: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) {
    const gap = a[i]! - b[i]!;
    sum += gap * gap;
  }
  return Math.sqrt(sum);
}

function cosineDistance(a: Float64Array, b: Float64Array): number {
  let product = 0;
  let squaresOfA = 0;
  let squaresOfB = 0;
  for (let i = 0; i < a.length; i++) {
    product += a[i]! * b[i]!;
    squaresOfA += a[i]! * a[i]!;
    squaresOfB += b[i]! * b[i]!;
  }
  return 1 - Math.max(-1, Math.min(1, product / Math.sqrt(squaresOfA * squaresOfB)));
}

/** By the names of their operators and functions. */
export const vectorDistances: Readonly<Record<string, VectorDistance>> = {
  '<-> l2_distance': l2Distance,
  '<+> l1_distance': l1Distance,
  '<=> cosine_distance': cosineDistance,
  '<#>': (a, b) => -innerProduct(a, b),
  inner_product: innerProduct,
};

/** Holds the components of one vector at a time, because allocating a typed array takes longer than a distance. */
export class Components {
  #numbers = new Float64Array();

  /** The result is valid until the next call. */
  of(vector: readonly number[]): Float64Array {
    if (this.#numbers.length !== vector.length) this.#numbers = new Float64Array(vector.length);
    try {
      // A loop would box each number.
      this.#numbers.set(vector);
    } catch {
      // A component beyond the safe integers is a bigint.
      this.#numbers.set(vector.map(Number));
    }
    return this.#numbers;
  }
}
