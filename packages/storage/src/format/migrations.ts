// All migrations of stored data, oldest first. Each takes a folder from the previous version to its own, and never changes
// once it is released. It has two parts, because a shard's state must change in the order of its log:
//
// - The node renames the files of its folder before it opens them (`server/node/storage/folder-migration.ts`).
// - The leader of each shard logs one command, which also raises the shard's format (`log/shard-migration.ts`). Until a
//   replica has applied it, this build reads the earlier format, and so it must when it restores the runs of a backup.
import { isWholeByDefault, type CollectionInfo } from '@themisdb/catalog';
import { wholeHome } from '@themisdb/sharding';
import type { CommandWriter } from './command.ts';
import { space, type KeySpace } from './keys.ts';

export interface Migration {
  /** The version of the folder afterwards. */
  readonly clusterVersion: number;
  /** The format of each shard afterwards. */
  readonly dataFormat: number;
  /** The earlier name of each renamed file, by its new name. */
  readonly earlierNames: Readonly<Record<string, string>>;
  /** Must be harmless for a shard that has been migrated. */
  migrateShard(command: CommandWriter, shard: MigratedShard): void;
  /** Returns the changes of a definition, if any. It is called only for a shard that has all data and all definitions. */
  redefine(collection: CollectionInfo): Partial<CollectionInfo> | undefined;
}

interface MigratedShard {
  readonly keys: KeySpace;
  readonly catalog: { all(): readonly CollectionInfo[] };
}

export const migrations: readonly Migration[] = [
  {
    // Format 10 has two variants. The earlier one has files that end in `.json`, and keeps geo indexes as entries.
    clusterVersion: 2,
    dataFormat: 11,
    earlierNames: {
      admitted: 'admitted.json',
      clock: 'clock.json',
      'cluster-state': 'cluster.json',
      identity: 'identity.json',
      owner: 'owner.json',
      retention: 'retention.json',
      statements: 'statements.json',
    },
    migrateShard(command, { keys, catalog }) {
      for (const { indexes } of catalog.all())
        for (const { id, type } of indexes)
          if (type === 'geo') command.deletePrefix(keys.owned(space.index, id));
    },
    redefine: (collection) =>
      collection.colocatedIn === undefined && isWholeByDefault(collection)
        ? { home: wholeHome }
        : undefined,
  },
];
