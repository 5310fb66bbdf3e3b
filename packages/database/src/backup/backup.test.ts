import { expect, test } from 'vitest';
import { embeddedCaller } from '../access/caller.ts';
import { unrestricted } from '../access/principal.ts';
import { Session } from '../session/session.ts';
import { withDatabase } from '../testing/test-database.ts';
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
