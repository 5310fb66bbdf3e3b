import type { Prng } from '@themisdb/base';
import type { IncidentsBody } from '@themisdb/protocol';
import { urlOf, type SimServer } from '../world/sim-server.ts';
import { ignoreUnavailable } from './list-clients.ts';
import type { ServerCluster } from './server-cluster.ts';

const repairMsMax = 120_000;

/** Damages or removes some run files in the engine or the log of a server, and waits until a scrub finds none, or the server has left the cluster. */
export async function damageRuns(
  cluster: ServerCluster,
  server: SimServer,
  prng: Prng,
  isMember: () => boolean = () => true,
): Promise<void> {
  const { disk } = server.env;
  const runs = disk.files().filter(({ path, size }) => /\.(run|entry)$/.test(path) && size > 0);
  if (runs.length === 0) return;
  for (const { path, size } of prng.shuffle(runs).slice(0, prng.between(1, 4))) {
    cluster.note(`n${server.id} gets damage in ${path}`);
    if (prng.chance(0.3)) void disk.remove(path);
    else disk.flipBit(path, prng.below(size), prng.below(8));
  }
  // Reads and merges may get there first.
  await cluster.sleep(2000 * prng.float());
  const client = cluster.client({ urls: [urlOf(server.id)], timeoutMs: 15_000 });
  let first: { readonly scrubbed_ms?: number | undefined } | undefined;
  for (const endMs = cluster.nowMs + repairMsMax; isMember(); await cluster.sleep(500)) {
    const response = await client
      .request<IncidentsBody>('POST', '/api/admin/scrub')
      .catch(ignoreUnavailable);
    const own = response?.nodes.find(({ id }) => id === server.id);
    first ??= own;
    if (own?.damage.length === 0 && (own.scrubbed_ms ?? 0) > (first!.scrubbed_ms ?? 0)) {
      if (own.repairs > 0) cluster.marks.hit('a damaged run was repaired');
      return;
    }
    cluster.violations.check(cluster.nowMs < endMs, 'damage is repaired', () =>
      JSON.stringify(own),
    );
  }
}
