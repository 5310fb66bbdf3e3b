// Runs interleaved statements of several sessions, as PostgreSQL's isolation tester does. The scripts in
// interleavings/ carry PostgreSQL's outcomes, which also show which statements had to wait.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { withoutResults } from '@themisdb/testing/stored-results';
import type { Sessions } from './concurrent-sessions.ts';

const setUp = `CREATE TABLE t (id int PRIMARY KEY, n int, code text UNIQUE);
  CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES t);
  INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)`;

interface Script {
  readonly name: string;
  readonly path: string;
  readonly preface: string;
  readonly scenarios: readonly { title: string; steps: string[]; transcript: string }[];
}

const folder = join(import.meta.dirname, '../../src/interleavings');
export const scripts: readonly Script[] = readdirSync(folder).map((name) => {
  const path = join(folder, name);
  const [preface, ...parts] = readFileSync(path, 'utf8').split('\n== ');
  const scenarios = parts.map((part) => {
    const [title, ...steps] = withoutResults(part).trim().split('\n');
    return { title: title!, steps, transcript: part.slice(title!.length).trim() };
  });
  return { name, path, preface: preface!, scenarios };
});

/** Returns for each step of a transcript the sessions whose statements end with it. */
function endingsOf(transcript: string): string[][] {
  return transcript
    .split(/\n(?=\w: )/)
    .map((step) => [...step.matchAll(/^--> (\w):/gm)].map(([, session]) => session!));
}

/**
 * Returns a transcript. The outcome of a statement that had to wait follows the step that let it end.
 *
 * @param expected Has each step wait for the statements that end with it in this transcript. A real server of ThemisDB needs
 * that, because a waiter names its blockers until it has learned that the lock is granted. Nothing else is taken from it.
 */
export async function play(
  steps: readonly string[],
  sessions: Sessions,
  expected = '',
): Promise<string> {
  await sessions.query('a', setUp);
  const endings = endingsOf(expected);
  const running = new Set<string>();
  const statements = new Map<string, Promise<void>>();
  const transcript: string[] = [];
  for (const [i, step] of steps.entries()) {
    const [session, text] = [step[0]!, step.slice(3)];
    if (running.has(session)) return [...transcript, `${step}: still waiting`].join('\n');
    running.add(session);
    const statement = sessions.query(session, text).then((outcome) => {
      running.delete(session);
      transcript[transcript.length - 1] += `\n--> ${session}: ${outcome}`.trimEnd();
    });
    statements.set(session, statement);
    transcript.push(step);
    for (const ending of endings[i] ?? []) await statements.get(ending);
    await sessions.settled(running);
    const [first, ...outcomes] = transcript.pop()!.split('\n');
    transcript.push([first, ...outcomes.sort()].join('\n'));
  }
  for (const text of ['SELECT count(*) FROM child', 'SELECT * FROM t']) {
    let outcome = 'still waiting';
    if (!running.has('c')) {
      running.add('c');
      void sessions.query('c', text).then((result) => {
        running.delete('c');
        outcome = result;
      });
      await sessions.settled(running);
    }
    transcript.push(`--> finally, ${text}: ${outcome}`.trimEnd());
  }
  return transcript.join('\n');
}
