import type { TokenRange } from '@themisdb/sharding';
import { ByteReader, ByteWriter } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/catalog';
import { isBuilding } from '../catalog/index-info.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import { metaName } from '../format/keys.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import type { StoreContext } from './context.ts';
import { encodeOwned, readOwned } from '../format/owned-ranges.ts';

export interface BuildPosition {
  /** The number of records that have been indexed. */
  readonly done: number;
  /** The ring ranges that remain. All other records have their entries. */
  readonly remaining: readonly TokenRange[];
}

/** The positions of unfinished index builds. They are replicated in shard 1, so that its next leader can resume them. */
export class BuildPositions {
  readonly #context: Pick<StoreContext, 'engine' | 'keys' | 'pipeline'>;

  constructor(context: Pick<StoreContext, 'engine' | 'keys' | 'pipeline'>) {
    this.#context = context;
  }

  /** Reads a position as last applied by this replica. */
  async get(index: IndexInfo): Promise<BuildPosition | undefined> {
    const { engine, keys } = this.#context;
    const stored = await engine.get(keys.meta(metaName.indexBuild, index.id));
    if (stored === undefined) return undefined;
    const from = new ByteReader(stored);
    return { done: from.varint(), remaining: readOwned(from) };
  }

  /** @throws NOT_LEADER, UNKNOWN_OUTCOME, DISK_FULL */
  async save(index: IndexInfo, { done, remaining }: BuildPosition): Promise<void> {
    const out = new ByteWriter(256);
    out.varint(done);
    out.raw(encodeOwned(remaining));
    const { keys, pipeline } = this.#context;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, out.length + 64);
      // The schema change that ends a build deletes its position, which must not come back.
      if (isBuilding(pipeline.catalog.byId(index.collectionId), index))
        command.put(keys.meta(metaName.indexBuild, index.id), out.slice());
      return { command: command.finish(), written: [] };
    };
    await pipeline.submit({ build, sizeHint: out.length });
  }
}
