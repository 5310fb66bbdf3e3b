import { hasCode } from '@themisdb/base';
import { edges } from '../work/index-probes.ts';
import { Session } from '../work/session.ts';
import { namespace } from '../work/documents.ts';
import type { World } from '../world/world.ts';

/** Creates the collections before any fault occurs, and has the shards say what they own. */
export async function prepare(world: World, collections: readonly string[]): Promise<void> {
  const session = new Session(world, 'prepare');
  for (const name of collections) {
    for (let isThere = false; !isThere;) {
      const answer = await session.write(async ({ store }) => {
        if (store.catalog().find(namespace, name) !== undefined) return undefined;
        const type = name === edges.collection ? 'edge' : 'document';
        // An earlier attempt without an answer may have created it.
        await store.createCollection(namespace, { name, type }).catch((error: unknown) => {
          if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
        });
        return { isProven: true };
      });
      isThere = answer.type === 'ok';
      await world.sleep(50);
    }
  }
  // Nodes that come later learn it from the shards.
  for (let areOwnersKnown = world.shards.length === 1; !areOwnersKnown;) {
    const answer = await session.write(async (_, __, { spanning }) => {
      await spanning!.store.rememberOwners();
      return { isProven: true };
    });
    areOwnersKnown = answer.type === 'ok';
  }
}
