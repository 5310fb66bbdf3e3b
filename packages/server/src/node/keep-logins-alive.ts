import type { Services } from '../requests/services.ts';

const everyMs = 10_000;

/**
 * Keeps logins that are in use from expiring. Each node tracks in memory when a login was last used. The
 * leader periodically collects these times and saves them, so that requests cause no writes.
 */
export function keepLoginsAlive(services: Services): void {
  const { env, stopping } = services;
  env.timers.after(everyMs, () => {
    if (stopping.aborted) return;
    storeUses(services)
      .catch((error: unknown) =>
        env.log.write('debug', 'could not save login activity', { error: String(error) }),
      )
      .finally(() => keepLoginsAlive(services));
  });
}

async function storeUses({
  cluster: { nodes, leadership },
  access,
  users,
}: Services): Promise<void> {
  if (!leadership.isLeading || access.snapshot.tokens('login').length === 0) return;
  // An unreachable node reports its activity in a later round.
  const reported = await Promise.all(
    nodes.servingIds.map((id) => nodes.loginsAt(id).catch(() => [])),
  );
  const newest = new Map(reported.flat().sort(([, a], [, b]) => a - b));
  if (newest.size > 0) await users.noteUses(newest);
}
