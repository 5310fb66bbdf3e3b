// The sessions, statement statistics and sizes of the whole cluster, for the HTTP API and for SQL's system views.

import { allNamespaces, denial, type AccessRequest } from '@themisdb/database';
import {
  themisError,
  type CollectionSize,
  type SessionsBody,
  type ShardSize,
  type SizesBody,
} from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { Monitor, SessionSignal } from '@themisdb/sql-session';
import { nodesOfConnection } from '../contract/sql-connections.ts';
import { mustReadStatements, readsAllStats } from '../telemetry/statement-statistics.ts';
import { mergeTotals, statementBody } from '../telemetry/statement-totals.ts';
import { addSizes } from '../telemetry/storage-sizes.ts';
import { beginOnLent } from './lent-snapshots.ts';
import {
  credentialOf,
  forSystemView,
  fromAllNodes,
  fromOwnProcesses,
  type ReportedSession,
} from './node-reports.ts';
import { audited, type ClientRequest } from './pipeline.ts';

export function monitorOf(request: ClientRequest): Monitor {
  return {
    signal: (pid, signal) => signalSession(request, pid, signal),
    async pidsIn(namespace) {
      const { found } = await forSystemView(request.services, 'sessions');
      return found.flat().flatMap(({ body }) => (body.namespace === namespace ? body.pid : []));
    },
    async borrowSnapshot(name) {
      const { services } = request;
      const snapshot = { name, borrower: services.cluster.nodes.nodeId };
      const [lent] = (await fromOwnProcesses(services, 'lendSnapshot', { snapshot })).flat();
      return lent && { namespace: lent.namespace, holder: await beginOnLent(services, lent) };
    },
    async collect(kind) {
      const { services, namespace } = request;
      if (kind === 'sessions') return await sessionsOf(request, forSystemView);
      if (kind === 'locks') {
        const { found, unreachable } = await forSystemView(services, 'locks', { namespace });
        return { locks: found.flat(), unreachable };
      }
      const sees = (each: string): boolean => observes(request, { namespace: each });
      if (kind === 'counters') {
        if (!sees(namespace)) return { unreachable: [] };
        const { found, unreachable } = await forSystemView(services, 'counters');
        return { counters: found.flat().filter((each) => sees(each.namespace)), unreachable };
      }
      if (kind === 'sizes') {
        if (!sees(namespace)) return { unreachable: [] };
        const { collections, unreachable } = await sizesOf(request);
        return { sizes: collections, unreachable };
      }
      mustReadStatements(request, services.database);
      const { found, unreachable } = await forSystemView(services, 'statements', { namespace });
      const catalog = services.database.store.catalog();
      return {
        statements: mergeTotals(found.flat()).map((totals) => statementBody(totals, catalog)),
        unreachable,
      };
    },
  };
}

/** A caller may see and end the sessions of its own credential, and all those in namespaces whose queries it manages. */
function mayManage(
  { services, principal }: ClientRequest,
  { body: { namespace }, credential }: ReportedSession,
): boolean {
  const isOwn = credential !== undefined && credential === credentialOf(principal);
  return services.isAllowed(principal, {
    permission: isOwn ? 'query:run' : 'query:manage',
    namespace,
  });
}

/** Lists the sessions that block others first, and then those with the oldest transactions. */
export async function sessionsOf(
  request: ClientRequest,
  gather: typeof fromAllNodes | typeof forSystemView = fromAllNodes,
): Promise<SessionsBody> {
  const { found, unreachable } = await gather(request.services, 'sessions');
  const sessions = found
    .flat()
    .filter(
      (each) =>
        mayManage(request, each) ||
        readsAllStats(
          { principal: request.principal, namespace: each.body.namespace },
          request.services.database,
        ),
    )
    .map(({ body }) => body);
  const blockers = new Set(sessions.flatMap(({ blocked_by }) => blocked_by));
  sessions.sort(
    (a, b) =>
      Number(blockers.has(b.pid)) - Number(blockers.has(a.pid)) ||
      (b.transaction_ms ?? -1) - (a.transaction_ms ?? -1) ||
      a.pid - b.pid,
  );
  return { sessions, unreachable };
}

/**
 * Cancels the statement of a session, or closes its connection. Returns false if there is no such session.
 * @throws PERMISSION_DENIED; CONNECTION_FAILED if its node does not respond.
 */
export async function signalSession(
  request: ClientRequest,
  pid: number,
  signal: SessionSignal,
): Promise<boolean> {
  const { services, principal } = request;
  const nodes = nodesOfConnection(pid, services.cluster.nodes.servingIds);
  const mustRespond = <Report>({
    found,
    unreachable,
  }: {
    found: Report[];
    unreachable: number[];
  }): Report[] => {
    if (unreachable.length === 0) return found;
    throw themisError('CONNECTION_FAILED', {
      message: `node ${unreachable[0]}, which would have session ${pid}, did not respond; the locks of a failed node are released after eight seconds`,
    });
  };
  const session = mustRespond(await fromAllNodes(services, 'sessions', undefined, nodes))
    .flat()
    .find(({ body }) => body.pid === pid);
  if (session === undefined) return false;
  // The error must not name the namespace of another tenant.
  if (!mayManage(request, session))
    throw denial(principal, { permission: 'query:manage', namespace: `of session ${pid}` });
  const {
    id,
    body: { namespace, user },
  } = session;
  return await audited(
    request,
    'SESSION_INTERRUPTED',
    [{ pid, namespace, user, operation: signal }],
    async () =>
      mustRespond(
        await fromAllNodes(services, 'signalSession', () => ({ session: { id, signal } }), nodes),
      ).includes(true),
  );
}

/** Whether the caller may see the names of the collections in all namespaces. */
export function observesAll({ services, principal }: ClientRequest): boolean {
  return services.isAllowed(principal, { permission: 'server:observe', namespace: allNamespaces });
}

/** Whether the caller may learn of a namespace, or of one of its collections. */
export function observes(
  request: ClientRequest,
  subject: Pick<AccessRequest, 'namespace' | 'collection'>,
): boolean {
  const permission = subject.collection === undefined ? 'server:observe' : 'collection:read';
  return (
    observesAll(request) ||
    request.services.isAllowed(request.principal, { ...subject, permission })
  );
}

/** The message of a failure in the background can name any namespace, so only their observers get it. */
export function problemFor(request: ClientRequest, message: string): string {
  return observesAll(request) ? message : 'an observer of all namespaces can see the cause';
}

export async function sizesOf(request: ClientRequest): Promise<SizesBody> {
  const { services, principal } = request;
  const leaders = [...services.cluster.shards];
  // This node decides which node measures each shard, so that a change of leader cannot count it twice.
  const { found, unreachable } = await fromAllNodes(services, 'sizes', (id) => ({
    shards: leaders.filter(([, { leader }]) => leader === id).map(([shard]) => shard),
  }));
  const itemized = new Set(found.flatMap((report) => report.itemized));
  const shards = new Map<string, ShardSize>();
  for (const report of found)
    for (const shard of report.shards)
      if (report.itemized.includes(shard.shard_id) || !shards.has(shard.shard_id))
        shards.set(shard.shard_id, shard);
  const isVisible = ({ namespace, name }: CollectionSize): boolean =>
    observes(request, { namespace, collection: name });
  const isConcealed = ({ namespace, name: collection }: CollectionSize): boolean => {
    const { store, privileges } = services.database;
    const table = store.catalog().find(namespace, collection);
    // Monitoring without access to the data still sees all sizes.
    return (
      table !== undefined &&
      privileges.filtered(principal, table) !== undefined &&
      services.isAllowed(principal, { permission: 'collection:read', namespace, collection })
    );
  };
  const names = leaders.map(([shard]) => shardName(shard));
  return {
    collections: addSizes(
      found
        .flatMap((report) => report.collections)
        .filter((each) => isVisible(each) && !isConcealed(each)),
    ),
    shards: names.flatMap((name) => shards.get(name) ?? []),
    nodes: found.map((report) => report.node),
    unreachable,
    unmeasured: names.filter((name) => !itemized.has(name)),
  };
}
