import type { Prng } from '@themisdb/base';
import { SparseBytes } from './sparse-bytes.ts';

const sectorBytes = 512;

interface PendingChange {
  readonly order: number;
  /** The bytes written at `position`. Absent if only the size changed. */
  readonly bytes?: Uint8Array;
  /** The offset of the write or, if `bytes` is absent, the new file size. */
  readonly position: number;
  /** Whether a failed sync covered this change, in which case no later sync makes it durable. */
  doomed: boolean;
}

export type Extent = Pick<PendingChange, 'position' | 'bytes'>;

/**
 * The content of a file: the version that the process sees, the durable version on the medium, and the
 * pending changes between the two.
 *
 * In a crash, each pending change is either lost or kept. A write is decided sector by sector, and each
 * 512-byte sector is written completely or not at all. After a failed sync, a real kernel marks the
 * affected pages as clean, so a later successful sync does not make them durable (LSFMM 2018,
 * "PostgreSQL's fsync() surprise"). This class behaves the same way.
 */
export class SimInode {
  #current: SparseBytes = new SparseBytes();
  readonly #durable: SparseBytes = new SparseBytes();
  #pending: PendingChange[] = [];
  #order = 0;

  get size(): number {
    return this.#current.size;
  }

  read(position: number, length: number): Uint8Array {
    return this.#current.read(position, length);
  }

  write(position: number, bytes: Uint8Array): void {
    this.#current.write(position, bytes);
    this.#push({ bytes: bytes.slice(), position });
  }

  truncate(length: number): void {
    resize(this.#current, length);
    this.#push({ position: length });
  }

  /** Returns a marker for all changes so far, to pass to `synced` or `syncFailed`. */
  mark(): number {
    return this.#order;
  }

  /**
   * Makes the changes before `mark` durable. A write with O_DSYNC passes its `extent`. If no other pending change
   * overlaps it, the others stay pending.
   */
  synced(mark: number, extent?: Extent): void {
    const own = this.#pending.filter((change) => extent !== undefined && overlaps(extent, change));
    const covered = (change: PendingChange): boolean =>
      change.order < mark && !change.doomed && (own.length !== 1 || change === own[0]);
    const done = this.#pending.filter(covered);
    for (const change of done) apply(this.#durable, change);
    // A write whose sync failed stays pending, because a crash may still leave its data on the medium. Drop
    // it once a later write to the same bytes has become durable.
    this.#pending = this.#pending.filter(
      (change) => !covered(change) && !(change.doomed && done.some((by) => replaces(by, change))),
    );
  }

  syncFailed(mark: number): void {
    for (const change of this.#pending) if (change.order < mark) change.doomed = true;
  }

  /** Flips a bit on the medium, and in the page cache. */
  flipBit(position: number, bit: number): void {
    for (const bytes of [this.#current, this.#durable]) {
      const byte = bytes.read(position, 1);
      if (byte.length === 0) continue;
      byte[0]! ^= 1 << bit;
      bytes.write(position, byte);
    }
  }

  crash(prng: Prng): void {
    const odds = prng.pick([0, 1, 0.5, 0.9, 0.1]);
    for (const change of this.#pending) applyRandomSectors(this.#durable, change, prng, odds);
    this.#pending = [];
    this.#current = this.#durable.clone();
  }

  #push(change: { readonly bytes?: Uint8Array; readonly position: number }): void {
    this.#pending.push({ ...change, order: this.#order++, doomed: false });
  }
}

function resize(target: SparseBytes, length: number): void {
  if (length < target.size) target.truncate(length);
  else target.grow(length);
}

function replaces(by: PendingChange, change: PendingChange): boolean {
  return by.order >= change.order && overlaps(by, change);
}

function overlaps(by: Extent, change: Extent): boolean {
  if (by.bytes === undefined || change.bytes === undefined) return true;
  const [end, otherEnd] = [by.position + by.bytes.length, change.position + change.bytes.length];
  return by.position < otherEnd && change.position < end;
}

function apply(target: SparseBytes, change: PendingChange): void {
  if (change.bytes === undefined) resize(target, change.position);
  else target.write(change.position, change.bytes);
}

function applyRandomSectors(
  target: SparseBytes,
  change: PendingChange,
  prng: Prng,
  odds: number,
): void {
  const { bytes, position } = change;
  if (bytes === undefined) {
    if (prng.chance(odds)) apply(target, change);
    return;
  }
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(at + sectorBytes - ((position + at) % sectorBytes), bytes.length);
    if (prng.chance(odds)) target.write(position + at, bytes.subarray(at, end));
    // A crash can leave the file with its new size but without the data that was written.
    else if (prng.chance(odds / 4)) target.grow(position + end);
    at = end;
  }
}
