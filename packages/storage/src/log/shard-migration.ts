import { hasCode, isThemisError } from '@themisdb/base';
import { afterInternalStep } from '@themisdb/catalog';
import { catalogShardId } from '@themisdb/sharding';
import { CommandWriter } from '../format/command.ts';
import { type KeyText, metaName } from '../format/keys.ts';
import { migrations } from '../format/migrations.ts';
import { sealValue } from '../format/sealed-value.ts';
import { formatVersion, readFormat } from '../format/versions.ts';
import type { StoreContext } from './context.ts';
import { isWholeRing } from '../format/owned-ranges.ts';
import { encodeEntry } from '../catalog/catalog-codec.ts';

const retryMs = 1000;

/**
 * Brings a shard that this replica leads to the current format, with one log command. The command follows all that an earlier
 * build has logged, so neither a replay nor a lagging replica can bring earlier data back. After a crash or a failover, the next
 * leader starts over.
 */
export async function migrateShard(context: StoreContext): Promise<void> {
  while (context.pipeline.isLeading) {
    try {
      return await logMigration(context);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      if (hasCode(error, 'SHUTTING_DOWN', 'NOT_LEADER')) return;
      await context.env.timers.sleep(retryMs);
    }
  }
}

async function logMigration(context: StoreContext): Promise<void> {
  const { engine, keys, pipeline, prepared, env } = context;
  const from = (await readFormat(engine, keys))!;
  if (from === formatVersion) return;
  // A transaction that an earlier build has prepared still writes in that build's format.
  await Promise.all(prepared.all.map((entry) => entry.ended(env.timers)));
  await pipeline.submit({
    sizeHint: 0,
    build(timestamp) {
      const command = new CommandWriter(timestamp, 0);
      let { catalog } = pipeline;
      const hasAll =
        keys.shard === catalogShardId && isWholeRing(catalog.owned ?? context.initialRanges);
      const written: { readonly text: KeyText }[] = [];
      for (const migration of migrations.filter(({ dataFormat }) => dataFormat > from)) {
        migration.migrateShard(command, { keys, catalog });
        const entries = (hasAll ? catalog.all() : []).flatMap((info) => {
          const changes = migration.redefine(info);
          if (changes === undefined) return [];
          return {
            ...catalog.entry(info.id)!,
            info: { ...info, ...changes, ...afterInternalStep(info) },
          };
        });
        for (const entry of entries) {
          command.put(keys.meta(metaName.collection, entry.info.id), encodeEntry(entry));
          written.push({ text: keys.definitionText(entry.info.id) });
        }
        if (entries.length > 0) catalog = catalog.with(entries);
      }
      command.put(keys.meta(metaName.format), sealValue(formatVersion));
      return { command: command.finish(), written, ...(written.length > 0 && { catalog }) };
    },
  });
  env.log.write('info', 'a shard was migrated', { shard: keys.shard, from, to: formatVersion });
}
