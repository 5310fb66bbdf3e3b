import { hasCode, type Log } from '@themisdb/base';
import type { BackupTarget } from '../targets/target.ts';
import { Chain, chainNames, timeOfChain } from './chain.ts';

/** A chain without a manifest is removed only after this time, because its full backup may still be running. */
const unfinishedMsMax: number = 2 * 24 * 3_600_000;

export interface PruneOptions {
  readonly source: string;
  readonly keepFromMs: number;
  readonly nowMs: number;
  readonly log: Log;
}

/**
 * Removes the chains of `source` that are not needed to restore any time from `keepFromMs` on, and those that it has left
 * unfinished. A partial chain replaces only partial ones. A chain that is not fully understood is kept, and replaces no other.
 */
export async function pruneChains(target: BackupTarget, options: PruneOptions): Promise<void> {
  const { source, keepFromMs, nowMs, log } = options;
  let cover: 'complete' | 'partial' | undefined;
  for (const name of await chainNames(target)) {
    const isAbandoned = timeOfChain(name) < nowMs - unfinishedMsMax;
    const isBeforeRetention = timeOfChain(name) <= keepFromMs;
    if (!isAbandoned && !isBeforeRetention) continue;
    const chain = await Chain.open(target, name);
    const where = { target: target.description, chain: name };
    const keep = (reason: string): void =>
      log.write('warn', 'a chain of backups is kept, because it cannot be judged', {
        ...where,
        reason,
      });
    const remove = async (reason: string): Promise<void> => {
      log.write('info', 'a chain of backups is removed', { ...where, reason });
      await chain.remove(source);
    };
    try {
      if (chain.isUnfinished) {
        if (!isAbandoned) continue;
        const owner = await chain.markedSource();
        if (owner === source) await remove('it is unfinished');
        else if (owner === undefined) keep('it has no manifest, and does not name its cluster');
        continue;
      }
      if (!(await chain.mayBeOf(source))) continue;
      const last = await chain.manifest(chain.length);
      if (last.isDownloaded === true) continue;
      const kind = last.omittedShards === undefined ? 'complete' : 'partial';
      if (cover === 'complete' || cover === kind) {
        if (chain.unknownNames.length === 0) await remove('it has expired');
        else keep(`it has unknown files, such as ${chain.unknownNames[0]}`);
      } else if (isBeforeRetention) {
        chain.mustHaveFiles([await chain.manifest(1)]);
        cover = kind;
      }
    } catch (error) {
      if (!hasCode(error, 'BACKUP_CORRUPT', 'FORMAT_UNKNOWN')) throw error;
      keep(error.message);
    }
  }
}
