import { isThemisError, Serial, type LogLevel } from '@themisdb/base';
import { holderOf, personOf, type Principal } from '@themisdb/database';
import type { CancelKey } from '@themisdb/pgwire';
import {
  themisError,
  version,
  type LiveQueryBody,
  type MetricsPoint,
  type NodeIncidents,
  type NodeSize,
  type SessionBody,
  type SlowQueryBody,
} from '@themisdb/protocol';
import { z } from 'zod';
import { lockRows, type SessionSignal, type DatabaseCounters } from '@themisdb/sql-session';
import { auditEvents, type TokenGroups } from '@themisdb/auth';
import { redactedSettings } from '../config/redact.ts';
import type { PurgeOrder } from '../contract/node-data.ts';
import {
  cancelledByUser,
  cancelStatement,
  connectionsTo,
  shuttingDown,
  temporarySchemasInUse,
} from '../contract/sql-connections.ts';
import { addProcessMetrics } from '../telemetry/process-metrics.ts';
import { sampleMs } from '../telemetry/metrics-history.ts';
import type { StatementTotals } from '../telemetry/statement-totals.ts';
import { measureReplicas, type ReplicaSizes } from '../telemetry/storage-sizes.ts';
import type { ShardUsage } from '../tenants/disk-meter.ts';
import type { Demand } from '../tenants/request-rates.ts';
import type { UsageReport } from '../tenants/usage-counters.ts';
import { searchAuditLog, type AuditSearch, type FoundEntries } from './audit-search.ts';
import { runningQueriesIn, type RunningQueryBody } from './running-queries.ts';
import { lendSnapshot, type LentSnapshot } from './lent-snapshots.ts';
import type { Services } from './services.ts';

export const logLevels = ['debug', 'info', 'warn', 'error'] as const;

const request = z.object({
  report: z.enum([
    'sizes',
    'statements',
    'slowQueries',
    'resetStatements',
    'diagnostics',
    'setLogLevel',
    'requireVersion',
    'catchUpWithUsers',
    'backupPiece',
    'recoveryStep',
    'cancelStatement',
    'temporarySchemas',
    'sessions',
    'locks',
    'counters',
    'liveQueries',
    'signalSession',
    'history',
    'incidents',
    'scrub',
    'queries',
    'killQuery',
    'processMetrics',
    'usage',
    'lendSnapshot',
    'purge',
    'afterErasure',
    'auditSearch',
    'namespaceBytes',
    'namespaceConnections',
    'namespaceDemand',
    'namespaceUsage',
    'newestToken',
  ]),
  purge: z
    .union([
      z.object({
        id: z.string(),
        kind: z.literal('dropped'),
        namespace: z.string(),
        untilMs: z.number(),
      }),
      z.object({
        id: z.string(),
        kind: z.enum(['history', 'files']),
        erasures: z.array(z.string()),
      }),
    ])
    .optional(),
  query: z.string().optional(),
  user: z.string().optional(),
  snapshot: z.object({ name: z.string(), borrower: z.int() }).optional(),
  period: z.object({ lastMs: z.int(), stepMs: z.int() }).default({ lastMs: 0, stepMs: sampleMs }),
  session: z.object({ id: z.string(), signal: z.enum(['cancel', 'terminate']) }).optional(),
  key: z.object({ processId: z.int(), secret: z.int() }).optional(),
  piece: z.unknown().optional(),
  search: z.custom<AuditSearch>().optional(),
  step: z.unknown().optional(),
  namespace: z.string().default('*'),
  shards: z.array(z.int()).default([]),
  level: z.enum(logLevels).default('info'),
  version: z.int().default(1),
});

interface ReportArguments {
  /** A namespace, or `*` for all. */
  readonly namespace: string;
  /** The shards whose collections the node is to measure. */
  readonly shards: readonly number[];
  /** The piece of a full backup that the node is to write. */
  readonly piece?: unknown;
  readonly search?: AuditSearch | undefined;
  readonly level: LogLevel;
  readonly period: { readonly lastMs: number; readonly stepMs: number };
  /** The cluster version that the node is to require. */
  readonly version: number;
  /** The id of the query that the process is to stop. */
  readonly query?: string | undefined;
  readonly user?: string | undefined;
  /** A snapshot that a session of the process may have exported, and the process that wants to read it. */
  readonly snapshot?: { readonly name: string; readonly borrower: number } | undefined;
  readonly purge?: PurgeOrder | undefined;
  /** The step of a recovery that the node is to perform. */
  readonly step?: unknown;
  /** The PostgreSQL connection whose statement the node is to cancel. */
  readonly key?: CancelKey | undefined;
  readonly session?: { readonly id: string; readonly signal: SessionSignal } | undefined;
}

export interface ReportedSession {
  readonly body: SessionBody;
  /** Unlike the process ID, it is never used again. */
  readonly id: string;
  /** See `credentialOf`. */
  readonly credential: string | undefined;
}

/** Identifies an API key, a login, a password, or those tokens of a person that have the same claims. */
export function credentialOf(principal: Principal): string | undefined {
  const holder = holderOf(principal);
  return (
    holder && JSON.stringify([holder.user, holder.credential, personOf(principal)?.claimsDigest])
  );
}

interface Reports {
  readonly sizes: ReplicaSizes & { readonly node: NodeSize };
  readonly statements: readonly StatementTotals[];
  readonly slowQueries: readonly SlowQueryBody[];
  readonly resetStatements: true;
  readonly diagnostics: object;
  readonly incidents: NodeIncidents;
  readonly scrub: NodeIncidents;
  readonly history: readonly MetricsPoint[];
  readonly backupPiece: object;
  /** The ID of the node. */
  readonly setLogLevel: number;
  readonly requireVersion: true;
  readonly catchUpWithUsers: true;
  readonly recoveryStep: object;
  readonly cancelStatement: true;
  readonly sessions: readonly ReportedSession[];
  readonly locks: ReturnType<typeof lockRows>;
  readonly counters: readonly DatabaseCounters[];
  readonly liveQueries: readonly LiveQueryBody[];
  readonly signalSession: boolean;
  readonly temporarySchemas: readonly string[];
  readonly queries: readonly RunningQueryBody[];
  readonly killQuery: boolean;
  readonly processMetrics: string;
  readonly usage: Pick<NodeSize, 'memory_bytes' | 'cpu'>;
  readonly lendSnapshot: readonly LentSnapshot[];
  readonly purge: { readonly id: number; readonly isDone: boolean; readonly shards: number[] };
  /** The readers of the change feed. */
  readonly afterErasure: readonly (readonly [namespace: string, user: string])[];
  readonly auditSearch: FoundEntries;
  readonly namespaceBytes: readonly ShardUsage[];
  readonly namespaceConnections: number;
  readonly namespaceDemand: Demand;
  readonly namespaceUsage: readonly UsageReport[];
  /** Empty if the process has seen no token of the user. */
  readonly newestToken: readonly TokenGroups[];
}

const hourMs = 3_600_000;
/** Measurements on one node run one after the other, so that many callers cannot occupy the engine's threads. */
const measurements = new WeakMap<object, Serial>();

const reports: {
  readonly [Name in keyof Reports]: (
    services: Services,
    given: ReportArguments,
  ) => Reports[Name] | Promise<Reports[Name]>;
} = {
  async sizes(services, { shards }) {
    const { data, disk, cluster } = services;
    if (!measurements.has(data)) measurements.set(data, new Serial());
    const sizes = await measurements.get(data)!.run(() => measureReplicas(data.shards, shards));
    await disk?.refresh();
    const { found: usages } = await fromAllNodes(
      services,
      'usage',
      undefined,
      cluster.nodes.processIds,
    );
    const cpus = usages.flatMap(({ cpu }) => cpu ?? []);
    const node = {
      id: cluster.nodes.nodeId,
      replicas: sizes.shards.length,
      data_bytes: sizes.shards.reduce((sum, { bytes }) => sum + bytes, 0),
      log_bytes: data.stats.wal().bytes,
      disk: disk?.read(),
      processes: cluster.nodes.processIds.length - 1 || undefined,
      memory_bytes: usages.reduce((sum, usage) => sum + usage.memory_bytes, 0),
      cpu: cpus.length === 0 ? undefined : cpus.reduce((sum, cpu) => sum + cpu),
    };
    return { ...sizes, node };
  },
  usage: ({ metricsHistory }) => ({
    memory_bytes: process.memoryUsage.rss(),
    cpu: metricsHistory.points(3 * sampleMs, sampleMs).at(-1)?.cpu,
  }),
  history: ({ metricsHistory }, { period }) => metricsHistory.points(period.lastMs, period.stepMs),
  statements: ({ statements }, { namespace }) => statements.statements(namespace),
  slowQueries: ({ statements }, { namespace }) => statements.slowQueries(namespace),
  async resetStatements({ statements }, { namespace }) {
    statements.reset(namespace);
    await statements.save();
    return true as const;
  },
  incidents: incidentsOf,
  scrub(services) {
    services.data.integrity.scrub();
    return incidentsOf(services);
  },
  recoveryStep: ({ recovery }, { step }) => recovery.perform(step),
  cancelStatement({ sqlConnections }, { key }) {
    if (key !== undefined) cancelStatement(sqlConnections, key);
    return true;
  },
  temporarySchemas: ({ sqlConnections }) => temporarySchemasInUse(sqlConnections),
  sessions: ({ sql, cluster }) =>
    Array.from(sql.sessions, (each) => ({
      body: { ...each.describe(), node: cluster.nodes.ownerId },
      id: each.lockSession,
      credential: credentialOf(each.access.caller.principal),
    })),
  liveQueries: ({ live, cluster }, { namespace }) =>
    live
      .costliest(namespace, 100)
      .map((query) => ({ node: cluster.nodes.ownerId, ...query.describe() })),
  queries: ({ database, cluster }, { namespace }) =>
    runningQueriesIn(database, namespace).map((each) => ({ ...each, node: cluster.nodes.ownerId })),
  killQuery({ database: { queries } }, { namespace, query: id }) {
    const found = queries.running().find((query) => query.id === id);
    if (found?.namespace === namespace) queries.kill(found.id);
    return found?.namespace === namespace;
  },
  processMetrics: async ({ metrics }) =>
    (await metrics.registry.text()) + (await metrics.ofNamespaces.text()),
  lendSnapshot: (services, { snapshot }) => lendSnapshot(services, snapshot!),
  purge: ({ purges, cluster, data }, { purge }) => ({
    id: cluster.nodes.nodeId,
    isDone: purges.advance(purge!),
    shards: [...data.shards].flatMap(([shard, each]) => (each.status().isMember ? shard : [])),
  }),
  afterErasure({ database: { queries, cipher, feedReaders } }) {
    // The planner's samples are rows.
    queries.forgetStatistics();
    cipher.clearCache();
    return [...feedReaders].flatMap(([namespace, users]) =>
      Array.from(users, (user) => [namespace, user] as const),
    );
  },
  auditSearch: (services, { search }) => searchAuditLog(services, search!),
  namespaceBytes: ({ tenants }) => tenants.disk.report(),
  namespaceConnections: ({ sqlConnections }, { namespace }) =>
    connectionsTo(namespace, sqlConnections),
  namespaceDemand: ({ tenants }) => tenants.rates.report(),
  namespaceUsage: ({ tenants }) => tenants.usage.report(),
  newestToken: ({ authenticator }, { user }) =>
    [authenticator.groups?.newestToken(user!) ?? []].flat(),
  counters: ({ sql }) => sql.counters.report(),
  locks: ({ sql }, { namespace }) => lockRows(sql.sessions, namespace),
  signalSession({ sql }, { session: asked }) {
    const session = [...sql.sessions].find(({ lockSession }) => lockSession === asked?.id);
    if (asked?.signal === 'cancel') session?.cancel(cancelledByUser());
    else session?.terminate(shuttingDown());
    return session !== undefined;
  },
  backupPiece: ({ backups }, { piece }) => backups.pieces.advance(piece),
  setLogLevel({ logging, cluster }, { level }) {
    logging.level = level;
    return cluster.nodes.ownerId;
  },
  async catchUpWithUsers({ access }) {
    await access.catchUp();
    return true as const;
  },
  async requireVersion({ data }, given) {
    await data.version.require(given.version);
    return true as const;
  },
  diagnostics: async ({ cluster, config, metrics, metricsHistory, recentLog }) => ({
    id: cluster.nodes.nodeId,
    runtime: {
      version,
      node: process.version,
      platform: `${process.platform} ${process.arch}`,
      memory: process.memoryUsage(),
    },
    settings: redactedSettings(config),
    metrics: await metrics.scrape({ withNames: true }),
    history: metricsHistory.points(24 * hourMs, 60_000),
    log: recentLog.lines,
  }),
};

function incidentsOf({
  cluster,
  data,
  incidents,
  metricsHistory,
  auditForwarder,
}: Services): NodeIncidents {
  const errors = incidents.count('server error', 5);
  const requests = metricsHistory
    .points(5 * 60_000, sampleMs)
    .flatMap(({ rates }) => Object.values(rates))
    .reduce((sum, rate) => sum + (rate * sampleMs) / 1000, 0);
  const isLasting = errors > 0 && incidents.count('server error', 10) > errors;
  const events = auditEvents.map((event) => [event, incidents.count(event, 15)] as const);
  return {
    id: cluster.nodes.nodeId,
    ...data.integrity.status(),
    restarts: incidents.count('restart', 30),
    server_error_share: isLasting ? errors / Math.max(errors, requests) : 0,
    events: Object.fromEntries(events.filter(([, count]) => count > 0)),
    audit_unsent: auditForwarder?.unsent ?? 0,
  };
}

/** Makes the report that another node has asked for. That node has checked the caller's permissions. */
export function reportForPeer(services: Services, asked: unknown): Promise<unknown> {
  const { data } = request.safeParse(asked);
  if (data !== undefined) return Promise.resolve(reports[data.report](services, data));
  const message = 'this node does not know the requested report';
  return Promise.reject(themisError('PROTOCOL_ERROR', { message }));
}

const deadlineMs = 10_000;
/** These reports concern clients, so the session processes of a node make them too. */
const ofEachProcess: ReadonlySet<keyof Reports> = new Set([
  'statements',
  'slowQueries',
  'resetStatements',
  'setLogLevel',
  'sessions',
  'locks',
  'counters',
  'liveQueries',
  'history',
  'diagnostics',
  'namespaceConnections',
  'namespaceUsage',
  'afterErasure',
  'newestToken',
] as const);

/** Asks all nodes, including this one, for a report. Nodes that are down, fail or take too long are listed. */
export async function fromAllNodes<Name extends keyof Reports>(
  services: Services,
  report: Name,
  argumentsFor: (node: number) => Partial<ReportArguments> = () => ({}),
  ids: readonly number[] = services.cluster.nodes[
    ofEachProcess.has(report) ? 'servingIds' : 'memberIds'
  ],
): Promise<{ readonly found: Reports[Name][]; readonly unreachable: number[] }> {
  const { nodes } = services.cluster;
  const responses = await Promise.all(
    ids.map(async (id) => {
      const asked = { report, ...argumentsFor(id) };
      try {
        if (id === nodes.nodeId) return await reportForPeer(services, asked);
        return nodes.peerOf(id)?.state === 'up'
          ? await nodes.reportAt(id, asked, deadlineMs)
          : null;
      } catch (error) {
        if (!isThemisError(error)) throw error;
        return null;
      }
    }),
  );
  return {
    found: responses.filter((response) => response !== null) as Reports[Name][],
    unreachable: ids.filter((_, i) => responses[i] === null),
  };
}

/**
 * Asks the running processes of this node for a report. Most nodes have only one. It waits for a process that does not respond,
 * which the owner ends after a minute, so the result is complete.
 */
export async function fromOwnProcesses<Name extends keyof Reports>(
  services: Services,
  report: Name,
  given: Partial<ReportArguments>,
): Promise<Reports[Name][]> {
  const { nodes } = services.cluster;
  const asked = { report, ...given };
  const responses = await Promise.all(
    nodes.processIds.map((id) =>
      id === nodes.nodeId ? reportForPeer(services, asked) : nodes.reportAtProcess(id, asked),
    ),
  );
  return responses.filter((response) => response !== undefined) as Reports[Name][];
}

/** Gathers a list, such as the rows of a system view. Only another node can be missing from them, never a process of this one. */
export async function forSystemView<Name extends keyof Reports>(
  services: Services,
  report: Name,
  given: Partial<ReportArguments> = {},
): ReturnType<typeof fromAllNodes<Name>> {
  return services.cluster.nodes.hasProcesses
    ? { found: await fromOwnProcesses(services, report, given), unreachable: [] }
    : await fromAllNodes(services, report, () => given);
}

/** Returns the metrics of this node, to which its session processes add their share. */
export async function scrapeNode(services: Services, withNames: boolean): Promise<string> {
  const { metrics, sessionLinks, cluster } = services;
  const own = await metrics.scrape({ withNames });
  if (sessionLinks === undefined) return own;
  const responding = cluster.nodes.processIds.filter((id) => sessionLinks.isResponding(id));
  await Promise.all(
    responding.map(async (id) => {
      const [text] = (await fromAllNodes(services, 'processMetrics', undefined, [id])).found;
      if (text !== undefined) metrics.ofSessions.set(id, text);
    }),
  );
  return addProcessMetrics(own, [...metrics.ofSessions.values()]);
}

/** A node that takes longer is fenced off instead. */
const catchUpMsMax = 1000;

/** See `FenceOptions.updateOtherNodes`. */
export async function updateUsersOnOtherNodes({ nodes }: Services['cluster']): Promise<number[]> {
  const confirms = async (id: number): Promise<boolean> => {
    try {
      if (nodes.peerOf(id)?.state !== 'up') return false;
      return (await nodes.reportAt(id, { report: 'catchUpWithUsers' }, catchUpMsMax)) === true;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return false;
    }
  };
  const others = nodes.servingIds.filter((id) => id !== nodes.nodeId);
  const confirmed = await Promise.all(others.map(confirms));
  return others.filter((_, i) => !confirmed[i]);
}

export const unreachableSchema: z.ZodType = z
  .array(z.int())
  .meta({ description: 'The nodes that did not respond, and whose figures are missing.' });
