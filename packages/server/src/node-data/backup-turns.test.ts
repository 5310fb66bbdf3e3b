import { silentLog } from '@themisdb/base';
import { anyone, backUp, programCaller, Session } from '@themisdb/database';
import { expect, test } from 'vitest';
import { embedded, openData } from './open.ts';

test('others have their turn between the pieces of a backup, however fast it is read', async () => {
  const database = embedded(await openData('unused', { engine: 'memory', log: silentLog }));
  const pieces = backUp(new Session(database, programCaller('default', anyone)), undefined);
  await pieces.next();
  let hadTurn = false;
  setImmediate(() => (hadTurn = true));
  await pieces.next();
  expect(hadTurn).toBe(true);
  await pieces.return(undefined);
  await database.close();
});
