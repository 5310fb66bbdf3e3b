// Runs a program on both servers, and judges the first round in which they differ.

import { themisServer, type Server } from '../concurrent-sessions.ts';
import { removeItems } from '../remove-items.ts';
import { findDisallowed, observesLocks, yieldsToRow } from './allowed.ts';
import {
  describeHistory,
  hasFailed,
  hasWaited,
  InvalidProgram,
  record,
  withEnding,
  type Event,
} from './history.ts';
import { randomPrograms, type Program } from './random-program.ts';

export interface Trial extends Program {
  readonly shards: number;
}

export interface Comparison {
  /** `same`, the name of an intended difference, or else `undocumented` or `disallowed`. */
  readonly verdict: string;
  readonly isFault: boolean;
  readonly waits: number;
  readonly description: string;
}

export function trialsOf(seed: number): Trial[] {
  return randomPrograms(seed).map((program) => ({ ...program, shards: seed % 2 === 0 ? 1 : 3 }));
}

export async function compare(postgres: Server, trial: Trial): Promise<Comparison> {
  const steps = withEnding(trial.steps);
  const theirs = await record(postgres, trial, steps);
  const ours = await record(themisServer(trial.shards), trial, steps);
  const round = ours.findIndex((_, i) => resultsIn(ours, i) !== resultsIn(theirs, i));
  let verdict = round < 0 ? 'same' : intendedDifference(trial, ours, theirs, round);
  // In these cases, PostgreSQL would wait again in any replay.
  const needsReplay =
    round >= 0 && verdict !== undefined && !['needless wait', 'needless lock'].includes(verdict);
  const disallowed = needsReplay ? await findDisallowed(postgres, trial, ours) : undefined;
  const isFault = verdict === undefined || disallowed !== undefined;
  if (isFault) verdict = disallowed === undefined ? 'undocumented' : 'disallowed';
  const description = [
    `-- ${trial.level}, shards: ${trial.shards}`,
    ...trial.schema,
    '-- The migration, before which statements are prepared:',
    ...trial.migration,
    `-- ThemisDB${disallowed === undefined ? '' : `, whose statement ${disallowed.start + 1} is not allowed`}:`,
    describeHistory(ours),
    `-- PostgreSQL, which differs from statement ${round + 1} on:`,
    describeHistory(theirs),
  ].join('\n');
  return { verdict: verdict!, isFault, waits: ours.filter(hasWaited).length, description };
}

function resultsIn(history: readonly Event[], round: number): string {
  return history
    .filter(({ end }) => end === round)
    .map(({ start, outcome }) => `${start} ${outcome}`)
    .join();
}

/** Returns the name under which README.md explains the difference in a round, if it does. */
function intendedDifference(
  { level, shards }: Trial,
  ours: readonly Event[],
  theirs: readonly Event[],
  round: number,
): string | undefined {
  const both = [ours[round]!, theirs[round]!];
  const failsOnOneSide = (sqlstate: string): boolean => {
    const isFailure = ({ end, outcome }: Event): boolean =>
      end === round && outcome === `ERROR ${sqlstate}`;
    return ours.some(isFailure) !== theirs.some(isFailure);
  };
  if (level !== 'read committed' && failsOnOneSide('40001')) return 'serialization failure';
  const meetsLockOnlyThere = ours.some(
    ({ end }, i) =>
      end === round && (theirs[i]!.end > round || (i === round && observesLocks(theirs[i]!))),
  );
  if (meetsLockOnlyThere && hasRewrittenChild(ours.slice(0, round + 1))) return 'needless lock';
  const hasLostLocks = ours.slice(0, round).some(({ outcome }) => outcome === 'ERROR 40001');
  if (hasLostLocks && hasWaited(both[1]!) && !hasWaited(both[0]!)) return 'serialization failure';
  if (ours.slice(0, round).some(hasWaited))
    return failsOnOneSide('40P01') ? 'deadlock' : 'after a wait';
  const waitsOnlyThere = !hasWaited(both[0]!) && hasWaited(both[1]!);
  if (waitsOnlyThere && yieldsToRow(both[0]!)) return 'existing row';
  if (waitsOnlyThere && /KEY SHARE (NOWAIT|SKIP LOCKED)/.test(both[0]!.step.text))
    return 'needless wait';
  if (both[0]!.step.isUnordered === true && both.some(hasFailed)) return 'order of rows';
  if (level === 'serializable' && shards > 1 && !both.some(hasWaited)) return 'later snapshot';
  return undefined;
}

/** Whether an open transaction has updated a row of `child` that it had written before. */
function hasRewrittenChild(history: readonly Event[]): boolean {
  return history.some(({ step: { session, text } }, i) => {
    const id = /^UPDATE child .* WHERE id = (\d)$/.exec(text)?.[1];
    const own = history.filter(({ step }) => step.session === session);
    const block = own.slice(
      own.findLastIndex(({ step }) => /^(COMMIT|ROLLBACK)$/.test(step.text)) + 1,
    );
    const writesRow = new RegExp(
      `^(INSERT INTO child .*VALUES \\(${id},|UPDATE child .* id = ${id}$)`,
    );
    return (
      id !== undefined &&
      block[0]?.step.text === 'BEGIN' &&
      block.some(({ step, start }) => start < i && writesRow.test(step.text))
    );
  });
}

/** Removes the steps, definitions and shards that a fault does not need. */
export async function shrink(postgres: Server, given: Trial, found: Comparison): Promise<string> {
  let trial = given;
  let { description } = found;
  const tryChange = async (change: Partial<Trial>): Promise<boolean> => {
    const candidate = { ...trial, ...change };
    const next = await compare(postgres, candidate).catch((error: unknown) => {
      if (!(error instanceof InvalidProgram)) throw error;
    });
    if (next?.verdict !== found.verdict) return false;
    trial = candidate;
    description = next.description;
    return true;
  };
  await tryChange({ shards: 1 });
  await removeItems(trial.steps, (steps) => tryChange({ steps }));
  await removeItems(trial.migration, (migration) => tryChange({ migration }));
  await removeItems(trial.schema, (schema) => tryChange({ schema }));
  return description;
}
