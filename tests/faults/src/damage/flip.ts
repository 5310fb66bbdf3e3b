import { closeSync, existsSync, openSync, readFileSync, readdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Prng } from '@themisdb/base';

/** A flipped bit in a file. */
export interface Flip {
  readonly path: string;
  readonly offset: number;
  readonly bit: number;
  /** The value of the byte after the flip. */
  readonly damaged: number;
}

/**
 * Picks a random bit in the used part of a random file, without flipping it. Undefined if there is no
 * such file.
 */
export function chooseBit(prng: Prng, folder: string, ending: string): Flip | undefined {
  const names = readdirSync(folder).filter((name) => name.endsWith(ending));
  if (names.length === 0) return undefined;
  const path = join(folder, prng.pick(names.sort()));
  const bytes = readFileSync(path);
  let used = bytes.length;
  while (used > 1 && bytes[used - 1] === 0) used--;
  const offset = prng.below(used);
  const bit = prng.below(8);
  return { path, offset, bit, damaged: bytes[offset]! ^ (1 << bit) };
}

export function applyFlip({ path, offset, damaged }: Flip): void {
  write(path, offset, damaged);
}

/** Restores the bit, unless the file was compacted away or the byte overwritten. */
export function revertFlip(flip: Flip): void {
  const { path, offset, bit, damaged } = flip;
  if (isFlipPresent(flip)) write(path, offset, damaged ^ (1 << bit));
}

export function isFlipPresent({ path, offset, damaged }: Flip): boolean {
  return existsSync(path) && readFileSync(path)[offset] === damaged;
}

function write(path: string, offset: number, byte: number): void {
  const file = openSync(path, 'r+');
  writeSync(file, Uint8Array.of(byte), 0, 1, offset);
  closeSync(file);
}
