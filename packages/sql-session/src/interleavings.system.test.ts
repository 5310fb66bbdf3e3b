import { afterAll, expect, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { play, scripts } from './testing/interleavings.ts';
import { startReference } from './testing/postgres-reference.ts';

const reference = await startReference();
const postgres = await reference?.sessions();
afterAll(() => reference?.end());

test.each(scripts)(
  'PostgreSQL has the outcomes stored in $name',
  needs('PostgreSQL', postgres !== undefined),
  async ({ path, preface, scenarios }) => {
    let text = preface;
    for (const { title, steps } of scenarios) {
      const transcript = await postgres!((sessions) => play(steps, sessions));
      expect(transcript).not.toMatch(/still waiting|ERROR 42601|ERROR 42703/);
      text += `\n== ${title}\n${transcript}\n`;
    }
    await expect(text).toMatchFileSnapshot(path);
  },
);
