import { hasCode } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { downloadedChainsMax } from '@themisdb/protocol';
import type {
  BackupRepository,
  ListedErasure,
  Predecessor,
  Manifest,
  Origin,
} from '@themisdb/server/backups';
import { backupsPath } from './jobs.ts';
import { Progress } from '../render/progress.ts';
import { progressSink, type Terminal } from '../terminal.ts';

export interface DownloadDeps {
  readonly client: ThemisClient;
  readonly repository: BackupRepository;
  readonly terminal: Terminal;
}

/** Streams a backup from the server through this process into a target. It is incremental if that is possible. */
export async function downloadBackup(deps: DownloadDeps, isFull: boolean): Promise<Manifest> {
  const { source } = await deps.client.request<{ source: string }>('GET', `${backupsPath}/source`);
  const origin = { source, isDownloaded: true };
  const previous = isFull ? undefined : await deps.repository.lastOf(origin);
  try {
    return await download(deps, origin, previous);
  } catch (error) {
    if (previous === undefined || !hasCode(error, 'CHANGES_TRIMMED', 'INVALID_FIELD')) throw error;
    const { stderr } = deps.terminal;
    if (error.code === 'CHANGES_TRIMMED') {
      stderr.write('The changes since the last backup are not available; taking a full backup.\n');
      return download(deps, origin, undefined);
    }
    // A copy of the data folder has the same identity, and a restore must be able to tell the two apart.
    const fresh = await deps.client.request<{ source: string }>('POST', `${backupsPath}/source`, {
      json: { previous: source },
    });
    stderr.write(
      `The last backup belongs to another history of the database; taking a full backup with the new source ${fresh.source}.\n`,
    );
    return download(deps, { ...origin, ...fresh }, undefined);
  }
}

async function download(
  deps: DownloadDeps,
  origin: Origin,
  previous: Manifest | undefined,
): Promise<Manifest> {
  const { client, repository, terminal } = deps;
  const { partialBackupText, peekHead, scavengeBuffers, tuneGarbageCollector } =
    await import('@themisdb/server/backups');
  tuneGarbageCollector();
  const { head, lines } = await peekHead(client.streamBackup({ after: previous?.to }));
  const expected = head.collections.reduce((sum, { count }) => sum + count, 0);
  const progress = new Progress(progressSink(terminal), 'documents');
  let count = 0;
  const onLines = (more: number): void => {
    scavengeBuffers();
    count += more;
    progress.update(
      count,
      previous === undefined ? Math.min(1, count / (expected || 1)) : undefined,
    );
  };
  const writer = await repository.begin(head, previous, origin.source);
  const written = await writer.write(head.kind, lines, { onLines });
  progress.end();
  if (head.omitted) terminal.stderr.write(`warning: ${partialBackupText(head.omitted.shards)}\n`);
  const manifest = await writer.commit(head, [written], origin);
  await copyErasures(deps, origin);
  return manifest;
}

/** The server cannot reach this target, so the command keeps its list of erasures. */
async function copyErasures(
  { client, repository }: DownloadDeps,
  { source }: Origin,
): Promise<void> {
  const chains = (await repository.erasuresOf(source).chains())
    .slice(0, downloadedChainsMax)
    .map(({ name }) => name);
  const { erasures, predecessors } = await client.request<{
    erasures: ListedErasure[];
    predecessors: Predecessor[];
  }>('PUT', `${backupsPath}/downloads`, {
    json: { target: repository.target.description, chains },
  });
  await repository.erasuresOf(source, predecessors).add(erasures);
}
