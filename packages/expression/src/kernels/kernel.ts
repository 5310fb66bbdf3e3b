import type { Value } from '@themisdb/base';
import { Coded, Constant, Encoded, Numbers, type Vector } from '@themisdb/columnar';

/**
 * Computes an operation for whole vectors, of which at least one is not constant. It returns exactly what the operation's
 * closure would, or declines with undefined. It never throws or warns.
 */
export type Kernel = (operands: readonly Vector[]) => Vector | undefined;

/** The doubles of an operand. Row `i` has `data[i & mask]`, so a constant needs only one. */
export interface Doubles {
  readonly data: Float64Array;
  readonly mask: number;
}

export const plainNumbers: Numbers = new Numbers(new Float64Array());

/** Returns the values of a vector as `like` would hold them, if it could. */
export function doublesOf(vector: Vector, like: Numbers = plainNumbers): Doubles | undefined {
  if (like.isLike(vector)) return { data: (vector as Numbers).data, mask: -1 };
  const values =
    vector instanceof Constant
      ? [vector.value]
      : vector instanceof Coded
        ? vector.dictionary
        : undefined;
  const entries = values && Float64Array.from(values, (value) => like.numberOf(value));
  if (entries === undefined || entries.includes(Number.NaN)) return undefined;
  if (!(vector instanceof Coded)) return { data: entries, mask: 0 };
  const data = new Float64Array(vector.length);
  for (let i = 0; i < data.length; i++) data[i] = entries[vector.codes[i]!]!;
  return { data, mask: -1 };
}

export function sharedValueOf(vector: Vector | undefined): Value | undefined {
  return vector instanceof Constant ? vector.value : undefined;
}

export function isText(vector: Vector | undefined): vector is Encoded {
  return vector instanceof Encoded && vector.codec.isText;
}

/** The code of null in `truths`. */
export const unknown = 2;
