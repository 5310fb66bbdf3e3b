import { assert } from '@themisdb/base';
import { sessionNames, type Server } from '../concurrent-sessions.ts';
import type { Program, Step } from './random-program.ts';

/** A statement that was run. Time counts in rounds: each sends one statement, and lasts until all sessions have settled. */
export interface Event<Sent extends Step = Step> {
  readonly step: Sent;
  readonly outcome: string;
  /** The round in which the statement was sent, which is also its position in the history. */
  readonly start: number;
  /** Later than `start` if it had to wait. */
  readonly end: number;
  /** Its position among all statements by the time of their results. */
  readonly rank: number;
}

/** Adds the steps that end all transactions and then read all rows. */
export function withEnding(steps: readonly Step[]): Step[] {
  return [
    ...steps,
    ...sessionNames.map((session) => ({ session, text: 'ROLLBACK' })),
    { session: 'a', text: `RESET ROLE; ${allRows}` },
  ];
}

const allRows = ['parent', 'child', 'log']
  .map((table) => `SELECT '${table}' || t::text FROM ${table} t`)
  .join(' UNION ALL ');

/** Runs steps in order. Those of a waiting session are postponed, and the last step is sent when nothing else is left. */
export function record<Sent extends Step>(
  server: Server,
  { level, schema, migration }: Omit<Program, 'steps'>,
  steps: readonly Sent[],
): Promise<Event<Sent>[]> {
  return server(async (sessions) => {
    const setUp = async (session: string, texts: readonly string[]): Promise<void> => {
      const outcome = await sessions.query(session, texts.join('; '));
      if (outcome.startsWith('ERROR'))
        throw new InvalidProgram(`${texts.join('; ')} fails with ${outcome}`);
    };
    const nameOf = (step: Sent): string => `step_${steps.indexOf(step)}`;
    await setUp('a', schema);
    for (const session of sessionNames)
      await setUp(
        session,
        steps
          .filter((step) => step.session === session && step.isPrepared)
          .map((step) => `PREPARE ${nameOf(step)} AS ${step.text}`),
      );
    await setUp('a', migration);
    for (const session of sessionNames)
      await setUp(session, [`SET default_transaction_isolation = '${level}'`]);
    const history: Event<Sent>[] = [];
    const running = new Set<string>();
    const left = [...steps];
    let rank = 0;
    let round = 0;
    for (; left.length > 0; round++) {
      const next = left.findIndex(({ session }) => !running.has(session));
      assert(next >= 0 && (left.length > 1 || running.size === 0), 'every wait ends');
      const step = left.splice(next, 1)[0]!;
      const start = round;
      running.add(step.session);
      const text = step.isPrepared ? `EXECUTE ${nameOf(step)}` : step.text;
      void sessions.query(step.session, text, step.substitute).then((outcome) => {
        running.delete(step.session);
        history[start] = { step, outcome, start, end: round, rank: rank++ };
      });
      await sessions.settled(running);
    }
    const invalid = history.find(({ outcome }) => /^ERROR 42(?!501)/.test(outcome));
    if (invalid !== undefined)
      throw new InvalidProgram(`${invalid.step.text} fails with ${invalid.outcome}`);
    return history;
  });
}

export class InvalidProgram extends Error {}

export const hasWaited = ({ start, end }: Event): boolean => end > start;
export const hasFailed = ({ outcome }: Event): boolean => outcome.startsWith('ERROR');

function remarkOn({ isPrepared, substitute }: Step): string {
  if (substitute !== undefined) return ` -- in ThemisDB: ${substitute.description}`;
  return isPrepared ? ' -- prepared' : '';
}

/** Returns a script in the form of those in `interleavings/`. */
export function describeHistory(history: readonly Event[]): string {
  return history
    .flatMap(({ step, start }) => [
      `${step.session}: ${step.text}${remarkOn(step)}`,
      ...history
        .filter(({ end, outcome, step: { text } }) => end === start && outcome !== text)
        .map(({ step: { session }, outcome }) => `--> ${session}: ${outcome}`),
    ])
    .join('\n');
}
