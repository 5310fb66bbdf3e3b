import type { KvSnapshot } from '@themisdb/kv';
import type { DiskSegment } from './disk-segment.ts';

/**
 * Keeps the segments of a mirror readable after its owner has deleted them. The owner deletes a segment only after it
 * has written a manifest without it, so a snapshot that is taken at that manifest still has the blocks.
 *
 * The segments of the newest manifest need no snapshot. One would keep a base of the owner for as long as they exist.
 */
export class KeptSegments {
  readonly #snapshots = new Map<DiskSegment, KvSnapshot>();
  /** The snapshots whose manifests have not been adopted yet. */
  readonly #pending = new Set<KvSnapshot>();
  #held: KvSnapshot[] = [];

  /** Takes over the snapshot of a new manifest, until `adopted` is called and no segment needs it. */
  hold(snapshot: KvSnapshot, open: Iterable<DiskSegment>): KvSnapshot {
    this.#held.push(snapshot);
    this.#pending.add(snapshot);
    for (const segment of open) if (!this.#snapshots.has(segment)) this.keep(segment, snapshot);
    return snapshot;
  }

  keep(segment: DiskSegment, snapshot: KvSnapshot): void {
    this.#snapshots.set(segment, snapshot);
  }

  snapshotOf(segment: DiskSegment): KvSnapshot | undefined {
    return this.#snapshots.get(segment);
  }

  /** @param named The segments of the snapshot's manifest. */
  adopted(snapshot: KvSnapshot, named: readonly DiskSegment[]): void {
    this.#pending.delete(snapshot);
    if (this.#pending.size === 0) for (const segment of named) this.#snapshots.delete(segment);
    this.#releaseUnused();
  }

  forget(segment: DiskSegment): void {
    if (this.#snapshots.delete(segment)) this.#releaseUnused();
  }

  /** A manifest that is being read keeps its snapshot until `adopted`. */
  close(): void {
    this.#snapshots.clear();
    this.#releaseUnused();
  }

  #releaseUnused(): void {
    const used = new Set([...this.#pending, ...this.#snapshots.values()]);
    for (const snapshot of this.#held) if (!used.has(snapshot)) snapshot.release();
    this.#held = [...used];
  }
}
