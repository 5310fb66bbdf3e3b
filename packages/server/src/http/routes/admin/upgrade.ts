import { clusterVersions } from '@themisdb/base';
import { statusOfNode } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import { here, manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../../requests/services.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes } from '../../../requests/node-reports.ts';

const nodeVersion = z.object({
  id: z.int(),
  version: z.string().optional().meta({ description: 'The release. Absent if the node is down.' }),
  newest_cluster_version: z.int().optional(),
});

const upgrade = z
  .object({
    cluster_version: z.int().meta({ description: 'The version whose formats the nodes write.' }),
    nodes: z.array(nodeVersion),
  })
  .meta({ id: 'Upgrade' });

const responses = {
  200: { description: 'The versions of the cluster and its nodes.', schema: upgrade },
};
const deadlineMs = 5000;

export const upgradeRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/upgrade',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the cluster version, and the release of every node.',
    responses,
    errors: [],
    handle: async ({ services }) => json(200, await versionsOf(services)),
  }),
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: '/api/admin/upgrade/finalize',
    permission: 'server:manage',
    runs: manager,
    audit: 'UPGRADE_FINALIZED',
    capabilities: () => ['admin'],
    summary:
      'Finalize an upgrade: raise the cluster version to the newest that the release supports.',
    description:
      'Every member must be running the new release. Afterwards, no node can return to the previous release. The request is safe to repeat.',
    responses,
    errors: ['UPGRADE_REFUSED', 'METADATA_UNAVAILABLE', 'NOT_LEADER', 'NO_LEADER'],
    async handle({ services }) {
      await finalize(services);
      return json(200, await versionsOf(services));
    },
  }),
];

async function versionsOf({ cluster, data }: Services): Promise<z.infer<typeof upgrade>> {
  const nodes = cluster.nodes.memberIds.map(async (id) => {
    const status = await statusOfNode(cluster.nodes, id, deadlineMs);
    if (status === undefined) return { id };
    // Builds of the first cluster version do not report it.
    const { version, newest_cluster_version = 1 } = status;
    return { id, version, newest_cluster_version };
  });
  return { cluster_version: data.version.active, nodes: await Promise.all(nodes) };
}

/** Runs the two phases that `FolderVersion` describes. */
async function finalize(services: Services): Promise<void> {
  const { cluster, data } = services;
  const { nodes } = await versionsOf(services);
  const version = Math.max(
    clusterVersions.newest,
    ...nodes.map((node) => node.newest_cluster_version ?? 0),
  );
  if (data.version.active === version) return;
  for (const { id, version: release, newest_cluster_version: newest } of nodes) {
    if (newest === undefined) throw notResponding(id);
    if (newest < version)
      throw refused(
        `node ${id} runs ThemisDB ${release}, which supports cluster version ${newest} but not ${version}: upgrade it first`,
      );
  }
  const { unreachable } = await fromAllNodes(services, 'requireVersion', () => ({ version }));
  if (unreachable[0] !== undefined) throw notResponding(unreachable[0]);
  if (cluster.manager === undefined) return data.version.activate(version);
  await cluster.manager.setClusterVersion(
    version,
    nodes.map(({ id }) => id),
  );
}

function notResponding(id: number): Error {
  return refused(
    `node ${id} does not respond: start it, or remove it with themisdb node remove ${id}`,
  );
}

function refused(message: string): Error {
  return themisError('UPGRADE_REFUSED', { message });
}
