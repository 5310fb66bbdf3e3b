import type { RaftBatch } from '@themisdb/replication';
import type { CoverageCounters } from '../coverage/marks.ts';
import type { Violations } from './violation.ts';
import { Watch } from './watch.ts';

/** A watch for the replica group of each shard. */
export class Watches {
  readonly byShard: ReadonlyMap<number, Watch>;

  constructor(shards: readonly number[], violations: Violations, marks: CoverageCounters) {
    this.byShard = new Map(shards.map((shard) => [shard, new Watch(shard, violations, marks)]));
  }

  of(shard: number): Watch {
    return this.byShard.get(shard)!;
  }

  /** The process of the node has ended. */
  down(id: number): void {
    for (const watch of this.byShard.values()) watch.down(id);
  }

  /** The node has lost its disk. */
  forget(id: number): void {
    for (const watch of this.byShard.values()) watch.forget(id);
  }

  sent(from: number, batch: RaftBatch): void {
    this.of(batch.shard).sent(from, batch);
  }

  get committed(): number {
    return [...this.byShard.values()].reduce((sum, { lastCommitted }) => sum + lastCommitted, 0);
  }
}
