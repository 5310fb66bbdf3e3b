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

/** Returns a transcript. The outcome of a statement that had to wait follows the step that let it end. */
export async function play(steps: readonly string[], sessions: Sessions): Promise<string> {
  await sessions.query('a', setUp);
  const running = new Set<string>();
  const transcript: string[] = [];
  for (const step of steps) {
    const [session, text] = [step[0]!, step.slice(3)];
    if (running.has(session)) return [...transcript, `${step}: still waiting`].join('\n');
    running.add(session);
    void sessions.query(session, text).then((outcome) => {
      running.delete(session);
      transcript[transcript.length - 1] += `\n--> ${session}: ${outcome}`.trimEnd();
    });
    transcript.push(step);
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
