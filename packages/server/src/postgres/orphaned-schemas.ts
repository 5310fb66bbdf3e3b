import { dropTemporarySchema, temporarySchemasOf } from '@themisdb/sql-session';
import { nodesOfConnection, temporarySchemasInUse } from '../contract/sql-connections.ts';
import type { Services } from '../requests/services.ts';

const everyMs = 10_000;
const reportDeadlineMs = 5_000;

/** Periodically drops the temporary tables that their sessions could not drop, for example because of a crash. */
export function keepDroppingOrphanedSchemas(services: Services): void {
  const { env, stopping } = services;
  env.timers.after(everyMs, () => {
    if (stopping.aborted) return;
    dropOrphanedSchemas(services)
      .catch((error: unknown) =>
        env.log.write('debug', 'could not drop temporary tables', { error: String(error) }),
      )
      .finally(() => keepDroppingOrphanedSchemas(services));
  });
}

/**
 * A connection is listed by its node before it can create a schema, and the name is never used again. A schema is
 * therefore orphaned if its node does not list it afterwards, or has left the cluster.
 */
export async function dropOrphanedSchemas({
  cluster: { nodes, leadership },
  database,
  sql,
  sqlConnections,
}: Services): Promise<void> {
  if (!leadership.isLeading) return;
  const schemas = temporarySchemasOf(database);
  const members = [...new Set([nodes.nodeId, ...nodes.servingIds])];
  const inUse = new Map<number, readonly string[] | undefined>([
    [nodes.nodeId, temporarySchemasInUse(sqlConnections)],
  ]);
  for (const each of schemas) {
    const owners = nodesOfConnection(each.backendPid, members);
    for (const id of owners.filter((owner) => !inUse.has(owner))) {
      const report = nodes.reportAt(id, { report: 'temporarySchemas' }, reportDeadlineMs);
      // The sessions of an unreachable node may still be open.
      inUse.set(id, (await report.catch(() => undefined)) as readonly string[] | undefined);
    }
    if (owners.every((id) => inUse.get(id)?.includes(each.schema) === false))
      await dropTemporarySchema(sql, each);
  }
}
