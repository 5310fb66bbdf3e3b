import { hasCode } from '@themisdb/base';
import { edges } from '../work/index-probes.ts';
import { Session } from '../work/session.ts';
import { namespace } from '../work/documents.ts';
import type { World } from '../world/world.ts';

/** Creates the collections and records shard ownership before any fault occurs. */
export async function prepare(world: World, collections: readonly string[]): Promise<void> {
  const session = new Session(world, 'prepare');
  for (const name of collections) {
    for (let isThere = false; !isThere;) {
      const result = await session.changeSchema(async ({ store }) => {
        if (store.catalog().find(namespace, name) !== undefined) return undefined;
        const type = name === edges.collection ? 'edge' : 'document';
        // An earlier attempt that got no response may have created it.
        await store.createCollection(namespace, { name, type }).catch((error: unknown) => {
          if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
        });
        return { isLeadershipConfirmed: true };
      });
      isThere = result.type === 'ok';
      await world.sleep(50);
    }
  }
  // Nodes that join later learn the ownership from the shards.
  for (let areOwnersKnown = false; !areOwnersKnown;) {
    const result = await session.write(async ({ store }) => {
      await store.moves.recordOwners();
      return { isLeadershipConfirmed: true };
    });
    areOwnersKnown = result.type === 'ok';
  }
}
