import { durationText, shortSource, type BackupJob, type BackupStatus } from '@themisdb/protocol';
import type { ChainSummary } from '@themisdb/server/backups';
import { alignColumns } from '../render/columns.ts';
import { byteSize, plural } from '../render/words.ts';
import { timeText } from './target-flags.ts';

export function resultText({
  kind,
  count,
  bytes = 0,
  time_ms,
}: NonNullable<BackupJob['result']>): string {
  const records = plural(count, kind === 'full' ? 'document' : 'change');
  return `${kind} backup: ${records}, ${byteSize(bytes)}, as of ${timeText(time_ms!)}\n`;
}

export function chainsText(target: string, chains: readonly ChainSummary[], own?: string): string {
  if (chains.length === 0) return `There is no backup in ${target}.\n`;
  const rows = chains.map((chain) => [
    shortSource(chain.source) + (chain.source === own ? ' (this cluster)' : ''),
    timeText(chain.from_ms) + (chain.is_partial ? ' (partial)' : ''),
    timeText(chain.to_ms),
    String(chain.backups - 1),
    byteSize(chain.bytes),
    chain.is_encrypted ? 'yes' : 'no',
  ]);
  return `${target}\n${alignColumns([['source', 'full backup', 'restorable until', 'incremental', 'size', 'encrypted'], ...rows])}`;
}

export function statusText({
  schedule,
  last_ms,
  last_full_ms,
  now_ms,
  failure,
}: BackupStatus): string {
  const age = (ms: number | undefined): string =>
    ms === undefined
      ? 'none'
      : `${timeText(ms)} (${ms > now_ms + 1000 ? 'in the future' : `${durationText(now_ms - ms)} ago`})`;
  const plan =
    schedule &&
    `every ${durationText(schedule.every_ms)}, a full backup every ${durationText(schedule.full_every_ms)}, kept for ${durationText(schedule.keep_ms)}`;
  const failed =
    failure && `Failed at ${timeText(failure.time_ms)}: ${failure.message} (${failure.code})\n`;
  return `Schedule: ${plan ?? 'none'}\nNewest backup: ${age(last_ms)}\nNewest full backup: ${age(last_full_ms)}\n${failed ?? ''}`;
}

export function jobsText(jobs: readonly BackupJob[]): string {
  if (jobs.length === 0) return '';
  const rows = jobs.map(({ id, type, state, created_ms, progress, error }) => [
    String(id),
    type,
    timeText(created_ms),
    state,
    progress?.total
      ? `${progress.phase}, ${Math.min(100, Math.floor((100 * progress.done) / progress.total))} %`
      : (progress?.phase ?? error?.code ?? ''),
  ]);
  return `\n${alignColumns([['job', 'type', 'created', 'state', 'details'], ...rows])}`;
}
