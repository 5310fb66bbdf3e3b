import { utf8Encode, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toText } from '../runtime/convert.ts';
import type { AqlFunction } from './contract.ts';
import { defineSteps } from './define.ts';

/** An incremental checksum. */
export interface Checksum {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

const pieceBytes = 4096;
// An upper bound on the work per byte, for all checksums.
const unitsPerByte = 5;
// Creating and finalizing a checksum takes microseconds, even for a short string.
const unitsPerChecksum = 400;

/** The checksum of the UTF-8 bytes of a text, in steps. */
export function* checksumOf(
  text: string,
  make: () => Checksum,
  context: EvaluationContext,
): Steps<Uint8Array> {
  const bytes = utf8Encode(text);
  const checksum = make();
  if (context.work(unitsPerChecksum)) yield;
  for (let from = 0; from < bytes.length; from += pieceBytes) {
    const piece = bytes.subarray(from, from + pieceBytes);
    checksum.update(piece);
    if (context.work(piece.length * unitsPerByte)) yield;
  }
  return checksum.digest();
}

/** A function that gives the checksum of a text. */
export function checksumFunction(
  name: string,
  summary: string,
  make: () => Checksum,
  show: (checksum: Uint8Array) => string,
): AqlFunction {
  return defineSteps(`${name}(text) → string`, summary, function* ([value], context): Steps<Value> {
    return show(yield* checksumOf(toText(value!), make, context));
  });
}
