import { withDatabase } from '@themisdb/database/testing';
import { embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { expect, test } from 'vitest';
import { backUp } from './backup.ts';

test('a backup yields to the event loop between chunks, however fast it is read', () =>
  withDatabase({}, async ({ env, open }) => {
    const chunks = backUp(new Session(open, embeddedCaller('default', unrestricted)), undefined);
    await chunks.next();
    let otherTaskRan = false;
    void env.timers.yield().then(() => (otherTaskRan = true));
    await chunks.next();
    expect(otherTaskRan).toBe(true);
    await chunks.return(undefined);
  }));

test('a backup holds only one large document at a time', () =>
  withDatabase({}, async ({ database, open }) => {
    await database.createCollection({ name: 'large' });
    await database.query('FOR i IN 1..3 INSERT { text: REPEAT("x", 1100000) } INTO large').all();
    const session = new Session(open, embeddedCaller('default', unrestricted));
    const sizes: number[] = [];
    for await (const chunk of backUp(session, undefined))
      sizes.push(Math.round(chunk.length / 1e6));
    expect(sizes.filter((size) => size > 0)).toEqual([1, 1, 1]);
  }));
