import type { Services } from '../http/routing/services.ts';

const everyMs = 10_000;

/** While this node leads, it asks all nodes which logins they have served, and stores that. So no request has to write. */
export function keepLoginsAlive(services: Services): void {
  const { env, stopping } = services;
  env.timers.after(everyMs, () => {
    if (stopping.aborted) return;
    storeUses(services)
      .catch((error: unknown) =>
        env.log.write('debug', 'the uses of logins were not stored', { error: String(error) }),
      )
      .finally(() => keepLoginsAlive(services));
  });
}

async function storeUses({
  cluster: { nodes, leadership },
  access,
  users,
}: Services): Promise<void> {
  if (!leadership.isLeading || access.book.tokens('login').length === 0) return;
  // A node that does not answer tells the next time.
  const told = await Promise.all(nodes.ids.map((id) => nodes.loginsAt(id).catch(() => [])));
  const newest = new Map(told.flat().sort(([, a], [, b]) => a - b));
  if (newest.size > 0) await users.noteUses(newest);
}
