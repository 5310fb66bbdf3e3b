// Several clusters can write to one target, as production and a drill do. A restore or a verification reads the
// chains of one of them, its source, and never guesses between two.

import { shortSource, themisError } from '@themisdb/protocol';

/** The chains of one cluster. */
export interface SourceSummary {
  readonly source: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface SourceChoice {
  /** The identity that the user has named, or its beginning. */
  readonly named?: string | undefined;
  /** The identity of the cluster that reads. It is chosen if it has a backup. */
  readonly own?: string | undefined;
  /** Whether to ask before reading another cluster's backups, even if the target has no others. */
  readonly needsOwn?: boolean | undefined;
}

/**
 * Chooses among the sources of a target, of which there is at least one.
 * @throws INVALID_FIELD if the user must choose, BACKUP_NOT_FOUND
 */
export function chooseSource(
  target: string,
  all: readonly SourceSummary[],
  { named, own, needsOwn = false }: SourceChoice,
): string {
  if (named === undefined && all.some(({ source }) => source === own)) return own!;
  const matching = all.filter(({ source }) => source.startsWith(named ?? ''));
  if (matching.length === 0)
    throw themisError('BACKUP_NOT_FOUND', {
      message: `${target} has no backup of the source ${JSON.stringify(named)}; ${askForSource(all)}`,
    });
  if (matching.length === 1 && (named !== undefined || !needsOwn)) return matching[0]!.source;
  const problem =
    named === undefined && own !== undefined
      ? 'has no backup of this cluster'
      : 'has the backups of several clusters';
  throw themisError('INVALID_FIELD', {
    message: `${target} ${problem}; ${askForSource(matching)}`,
    details: { path: ['source'], sources: matching.map(({ source }) => source) },
  });
}

export function askForSource(sources: readonly SourceSummary[]): string {
  const time = (ms: number): string => new Date(ms).toISOString();
  const texts = sources.map(
    ({ source, fromMs, toMs }) => `${shortSource(source)} (${time(fromMs)} to ${time(toMs)})`,
  );
  return `choose a cluster with --source: ${texts.join(', ')}`;
}
