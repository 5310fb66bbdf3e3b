// Decides whether an isolation level allows a history of ThemisDB that is not the one of PostgreSQL.
//
// The history is turned into a schedule on which PostgreSQL must give the same outcomes, and must not wait any longer.
// Each statement has a few possible places in that schedule, among which a search chooses.

import type { Server } from '../concurrent-sessions.ts';
import { hasFailed, hasWaited, record, type Event } from './history.ts';
import type { Program, Step } from './random-program.ts';

interface Placed extends Step {
  readonly event: Event;
  /** The round, with a fraction for the order within it. */
  readonly time: number;
  /** False for a step that only has the effect of its statement, and not the outcome. */
  readonly isCompared: boolean;
}

/** The ways to place a statement or a transaction. The first is tried first. */
type Alternatives = readonly (readonly Placed[])[];

/** Returns the first statement whose outcome the level does not allow. */
export async function findDisallowed(
  postgres: Server,
  program: Program,
  history: readonly Event[],
): Promise<Event | undefined> {
  const { level } = program;
  const isUnjustified = (event: Event): boolean =>
    event.outcome === 'ERROR 40001'
      ? level === 'read committed'
      : event.outcome === 'ERROR 40P01' &&
        !history.some((other) => other !== event && overlap(event, other));
  if (history.some(isUnjustified)) return history.find(isUnjustified);
  if (level === 'serializable')
    return await search(postgres, program, transactionsOf(history).map(serialPlacesOf));
  const found = await search(postgres, program, history.map(placesOf));
  // A statement that waits, or has been repeated, can hold other locks than it would in PostgreSQL.
  const isUndefined =
    found !== undefined &&
    observesLocks(found) &&
    history.some((other) => hasWaited(other) && other.start < found.start);
  return isUndefined ? undefined : found;
}

const overlap = (a: Event, b: Event): boolean => a.start <= b.end && b.start <= a.end;
export const observesLocks = ({ step }: Event): boolean => /NOWAIT|SKIP LOCKED/.test(step.text);

/** Whether an existing row has made a statement fail or do nothing, which need not wait for an update of that row. */
export function yieldsToRow({ step: { text }, outcome }: Event): boolean {
  if (outcome === 'ERROR 23503')
    return /^(DELETE FROM|UPDATE|MERGE INTO|INSERT INTO) parent/.test(text);
  return outcome === 'ERROR 23505' || (outcome === 'INSERT 0 0' && text.endsWith('DO NOTHING'));
}

const failure = 'SELECT 1 / 0';

function place(event: Event, time: number, substitute?: string): Placed {
  const { session, text } = event.step;
  return { session, text: substitute ?? text, event, time, isCompared: substitute === undefined };
}

/** The statement that begins a round releases the locks for which the others have waited. */
function endOf(event: Event): number {
  return hasWaited(event) ? event.end + 0.5 + event.rank / 1000 : event.end;
}

function aborted(event: Event): Placed {
  if (event.step.text === 'COMMIT') return place(event, event.end, 'ROLLBACK');
  // A serialization failure also discards the savepoints. The victim of a deadlock ends before the other statements.
  return event.outcome === 'ERROR 40001'
    ? place(event, endOf(event), `ROLLBACK AND CHAIN; ${failure}`)
    : place(event, event.end - 0.1, failure);
}

/** A statement that has waited may have been repeated on a new snapshot, or may have kept its first one. */
function placesOf(event: Event): Alternatives {
  if (event.outcome.startsWith('ERROR 40')) return [[aborted(event)]];
  const times = hasWaited(event)
    ? [endOf(event), event.start, event.end + 0.1, event.end + 0.9]
    : [event.end, event.end + 0.95];
  const places = times.map((time) => [place(event, time)]);
  // At REPEATABLE READ, the statement may have taken the snapshot of its transaction before the wait.
  if (hasWaited(event)) places.push([place(event, event.start, 'SELECT 1'), ...places[0]!]);
  if (yieldsToRow(event) || (event.step.isUnordered === true && hasFailed(event)))
    places.push([place(event, endOf(event), hasFailed(event) ? failure : 'SELECT 1')]);
  return places;
}

/** Returns the statements of each committed transaction. */
function transactionsOf(history: readonly Event[]): Event[][] {
  const open = new Map<string, Event[]>();
  const committed: Event[][] = [];
  for (const event of history) {
    const { session, text } = event.step;
    if (text === 'BEGIN' && !open.has(session)) open.set(session, []);
    const events = open.get(session) ?? [];
    events.push(event);
    const isEnd = text === 'COMMIT' || text === 'ROLLBACK';
    if (isEnd) open.delete(session);
    if (isEnd ? event.outcome === 'COMMIT' : !open.has(session) && !hasFailed(event))
      committed.push(events);
  }
  return committed;
}

/** A transaction takes effect at its commit. One that has written nothing can instead be ordered at its snapshot. */
function serialPlacesOf(events: readonly Event[]): Alternatives {
  const first = events.find(({ step }) => !/^(BEGIN|SAVEPOINT)/.test(step.text))!;
  const last = events.at(-1)!;
  return [endOf(last), first.start, last.end + 0.1, last.end + 0.9].map((time) =>
    events.map((event) => {
      if (hasFailed(event)) return place(event, time, failure);
      if (!event.step.text.includes('SKIP LOCKED')) return place(event, time);
      // Without concurrency, nothing would be skipped.
      const [id] = event.outcome.split('|');
      const effect = event.step.text.startsWith('UPDATE') && id !== '';
      return place(
        event,
        time,
        effect ? `UPDATE parent SET n = n + 1 WHERE id = ${id}` : 'SELECT 1',
      );
    }),
  );
}

/** Changes one choice at a time, for as long as that postpones the first mismatch. Returns the mismatch that remains. */
async function search(
  postgres: Server,
  program: Omit<Program, 'steps'>,
  all: readonly Alternatives[],
): Promise<Event | undefined> {
  const firstMismatch = async (choices: readonly number[]): Promise<Event | undefined> => {
    const schedule = all.flatMap((each, i) => each[choices[i]!]!).sort((a, b) => a.time - b.time);
    const replay = await record(postgres, program, schedule);
    const mismatches = replay.filter(
      ({ step: { event, isCompared, time }, outcome, end }) =>
        (isCompared && outcome !== event.outcome) ||
        Math.floor(replay[end]!.step.time) > Math.max(event.end, time),
    );
    return mismatches.map(({ step }) => step.event).sort((a, b) => a.rank - b.rank)[0];
  };
  let choices = all.map(() => 0);
  let mismatch = await firstMismatch(choices);
  for (let hasImproved = true; hasImproved && mismatch !== undefined;) {
    hasImproved = false;
    for (const candidate of neighbours(all, choices, mismatch)) {
      const next = await firstMismatch(candidate);
      if (next !== undefined && next.rank <= mismatch.rank) continue;
      choices = candidate;
      mismatch = next;
      hasImproved = true;
      break;
    }
  }
  return mismatch;
}

/** The choices that differ in one statement or transaction that had begun when a mismatch ended, latest first. */
function* neighbours(
  all: readonly Alternatives[],
  choices: readonly number[],
  mismatch: Event,
): Generator<number[]> {
  for (let i = all.length - 1; i >= 0; i--) {
    const events = all[i]![0]!.map(({ event }) => event);
    const isRelevant =
      events.includes(mismatch) || events.some(hasWaited) || events[0]!.end === mismatch.end;
    if (!isRelevant || events[0]!.start > mismatch.end) continue;
    for (const choice of all[i]!.keys()) if (choice !== choices[i]) yield choices.with(i, choice);
  }
}
