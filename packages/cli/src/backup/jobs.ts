import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { isErrorCode, themisError, type BackupJob } from '@themisdb/protocol';
import { Progress } from '../render/progress.ts';
import { progressSink, type Terminal } from '../terminal.ts';

export const backupsPath = '/api/admin/backups';
const pollMs = 200;
/** The command gives up after this many failed polls in a row. The job continues regardless. */
const failuresMax = 20;
const units: Readonly<Record<string, string>> = {
  writing: 'documents written',
  verifying: 'bytes verified',
  copying: 'records of the backup read',
};

/**
 * Submits a job, shows its progress, and returns it when it is done.
 * @throws The error of the job if it fails.
 */
export async function runJob(
  { client, terminal }: { readonly client: ThemisClient; readonly terminal: Terminal },
  path: string,
  json: object,
  onSubmitted?: () => void,
): Promise<BackupJob> {
  let job = await client.request<BackupJob>('POST', `${backupsPath}${path}`, { json });
  onSubmitted?.();
  terminal.stderr.write(`Started job ${job.id}. It continues if you interrupt this command.\n`);
  let shown: { readonly phase: string; readonly progress: Progress } | undefined;
  while (job.state === 'running') {
    job = await poll(client, job.id);
    if (job.progress === undefined) continue;
    const { phase, done, total } = job.progress;
    if (shown?.phase !== phase) {
      shown?.progress.end();
      shown = { phase, progress: new Progress(progressSink(terminal), units[phase] ?? phase) };
    }
    shown.progress.update(done, total ? Math.min(1, done / total) : undefined);
  }
  shown?.progress.end();
  for (const warning of job.warnings ?? []) terminal.stderr.write(`warning: ${warning}\n`);
  if (job.state === 'done') return job;
  const { code = 'JOB_NOT_FOUND', message = `job ${job.id} was cancelled` } = job.error ?? {};
  throw themisError(isErrorCode(code) ? code : 'INTERNAL', { message });
}

/** Reads a job after a pause, and waits out a change of the leader. */
async function poll(client: ThemisClient, id: number): Promise<BackupJob> {
  for (let failures = 1; ; failures++) {
    await sleep(pollMs * failures);
    try {
      return await client.request<BackupJob>('GET', `${backupsPath}/jobs/${id}`);
    } catch (error) {
      const isTransient =
        isThemisError(error) && (error.retryable || hasCode(error, 'REQUEST_TIMEOUT'));
      if (!isTransient || failures === failuresMax) throw error;
    }
  }
}
