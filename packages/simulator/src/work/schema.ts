import { hasCode } from '@themisdb/base';
import type { World } from '../world/world.ts';
import { namespace } from './documents.ts';
import { Session } from './session.ts';
import type { Data } from '../world/service.ts';

const longestMs = 20_000;

/** Creates and drops indexes and collections while others write. */
export async function changeSchema(world: World): Promise<void> {
  const session = new Session(world, 'schema');
  const { prng } = session;
  const perMinute = world.settings.schema;
  if (perMinute === 0) return;
  for (let n = 1; session.isRunning; n++) {
    // The pause is capped, so that the end of the run does not have to wait for a very long one.
    await world.sleep(Math.min(longestMs, (-Math.log(1 - prng.float()) * 60_000) / perMinute));
    if (!session.isRunning) return;
    const what = prng.pick(['index', 'index', 'drop index', 'collection']);
    const result = await session.changeSchema((replica) => change(replica, what, n));
    if (result.type === 'ok') world.marks.hit(`${what} under faults`);
  }
}

async function change(
  replica: Data,
  what: string,
  n: number,
): Promise<{ isLeadershipConfirmed: true }> {
  await changeOnce(replica, what, n);
  return { isLeadershipConfirmed: true };
}

async function changeOnce({ store }: Data, what: string, n: number): Promise<void> {
  try {
    if (what === 'collection') {
      const name = `extra${n % 3}`;
      const there = store.catalog().find(namespace, name);
      if (there === undefined) await store.createCollection(namespace, { name });
      else await store.dropCollection(there);
      return;
    }
    const collection = store.catalog().find(namespace, 'bank');
    if (collection === undefined) return;
    const index = collection.indexes.find(({ state }) => state === 'ready');
    if (what === 'index')
      await store.createIndex(collection, { type: 'persistent', fields: ['balance'] });
    else if (index !== undefined) await store.dropIndex(collection, index);
  } catch (error) {
    // These errors only mean that a concurrent schema change happened first.
    if (!hasCode(error, 'INDEX_NOT_FOUND', 'COLLECTION_NOT_FOUND', 'COLLECTION_EXISTS'))
      throw error;
  }
}
