import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { hasCode, type Env, type InvariantError, type Network } from '@themisdb/base';
import {
  allNodes,
  Cluster,
  ClusterNodes,
  ShardAccess,
  StateCopy,
  type ClusterNodesOptions,
  type ShardService,
} from '@themisdb/cluster';
import {
  KeyChanges,
  makeDatabase,
  OpenDatabase,
  type Database,
  type Decide,
} from '@themisdb/database';
import { themisError, version } from '@themisdb/protocol';
import type { Replica, ReplicaStatus } from '@themisdb/replication';
import { Access } from './access/access.ts';
import { watchCertificates } from './access/certificate-watch.ts';
import { keepLoginsAlive } from './access/keep-logins-alive.ts';
import { prepareRevoking } from './access/prepare-revoking.ts';
import { Users } from './access/users.ts';
import { AuditForwarder } from './audit/audit-forwarder.ts';
import { AuditHeads } from './audit/audit-heads.ts';
import { AuditLog } from './audit/audit-log.ts';
import { MemoryFile } from './audit/memory-file.ts';
import { externalMetadata, ShardedNode, type ShardedNodeParts } from './cluster/sharded-node.ts';
import { checkCluster } from './config/cluster.ts';
import { readEncryptionKeys } from './config/encryption-keys.ts';
import type { ServerConfig } from './config/server-config.ts';
import { endWhenReplicaFails, exitForFailedReplica } from './node-data/failed-replica.ts';
import {
  envOf,
  openData,
  type NodeData,
  type OpenDataOptions,
  type OpenOptions,
} from './node-data/open.ts';
import { exitForDefect } from './defect-exit.ts';
import { CertificateFolder } from './env/certificate-folder.ts';
import { makeJsonLog, nodeNetwork } from './env/index.ts';
import { nodeLimits } from './env/node-profile.ts';
import { makeTlsNetwork } from './env/tls-network.ts';
import { takeForwarded } from './http/forwarding/forwarded-carrier.ts';
import { ServerMetrics } from './http/observing/metrics.ts';
import { openApiOf } from './http/observing/openapi.ts';
import { ownStatus } from './http/observing/topology.ts';
import { routes } from './http/routes/index.ts';
import { brokenInvariant } from './http/routing/broken-invariant.ts';
import { Listener } from './http/routing/listener.ts';
import type { Services } from './http/routing/services.ts';
import type { Carrier } from './http/wire/carrier.ts';
import { HostGuard } from './http/wire/host-guard.ts';
import { Orders } from './orders/orders.ts';
import { routingTableOf } from './router/routing-table.ts';
import { Watchdog } from './watchdog/watchdog.ts';

export interface StartOptions extends Pick<OpenOptions, 'env' | 'log' | 'rules'> {
  /**
   * Called once a broken invariant was logged and its request answered. Default: ends the process
   * with exit code 70. It must not go on serving.
   */
  readonly onBrokenInvariant?: ((error: InvariantError) => void) | undefined;
  /**
   * Called once the replica of a node with peers has stopped for good. Default: ends the process with
   * exit code 74; started again, it recovers, or fetches what was damaged from a peer.
   */
  readonly onReplicaFailed?: ((status: ReplicaStatus) => void) | undefined;
  /** The network between the nodes of a cluster. Default: TCP, with TLS where there are certificates. */
  readonly network?: Network | undefined;
  /** Decides what a principal may do. Default: by users and roles; without users everything. */
  readonly isAllowed?: Decide | undefined;
  /**
   * Logs what holds the event loop, and ends the process when it is lost (`limits.stallMs`). For
   * processes that are a server and nothing else. Default: false.
   */
  readonly watchdog?: boolean | undefined;
}

/** The components of a node. Each depends on those before it. */
interface NodeParts extends Pick<ShardedNodeParts, 'copy' | 'external' | 'onReplica'> {
  readonly config: ServerConfig;
  readonly data: NodeData;
  readonly nodes: ClusterNodes;
  readonly shards: ShardAccess;
  readonly isAllowed: Decide | undefined;
  readonly onBrokenInvariant: (error: InvariantError) => void;
  readonly watchdog: Watchdog | undefined;
  readonly certificates: CertificateFolder | undefined;
  readonly audit: AuditLog;
}

/** A whole server except its HTTP port: data, cluster and request handling. */
export class DatabaseNode {
  readonly database: Database;
  /** Undefined in the open state. */
  readonly certificates: CertificateFolder | undefined;
  readonly #data: NodeData;
  readonly #cluster: Cluster;
  readonly #services: Services;
  readonly #listener: Listener;
  readonly #shardServer: ShardService;
  readonly #watchdog: Watchdog | undefined;
  readonly #stopping = new AbortController();
  readonly #stopNow = new AbortController();

  private constructor(parts: NodeParts) {
    const { config, data, nodes } = parts;
    const { env } = data;
    const run = shortId();
    const { leaderWaitMs } = config.cluster;
    this.#data = data;
    this.#watchdog = parts.watchdog;
    this.certificates = parts.certificates;
    const shards = parts.shards.leaderships;
    this.#shardServer = parts.shards.server;
    this.#cluster = new Cluster({ env, nodes, shards, run, leaderWaitMs });
    // Every request in progress may add a listener.
    setMaxListeners(0, this.#stopping.signal, this.#stopNow.signal);
    this.#services = makeServices(parts, this.#cluster, {
      stopping: this.#stopping.signal,
      stopNow: this.#stopNow.signal,
    });
    this.#listener = new Listener({
      services: this.#services,
      routes,
      guard: new HostGuard(
        [...config.hosts, ...(this.certificates?.current.hosts ?? [])],
        config.origins,
      ),
      idPrefix: `${randomBytes(5).toString('base64url')}-`,
    });
    this.database = makeDatabase(this.#services.database, 'default');
    const { access, database } = this.#services;
    if (this.certificates !== undefined) watchCertificates(this.certificates, this.#services);
    if (this.certificates && data.ranges) prepareRevoking(this.#services);
    keepLoginsAlive(this.#services);
    access.onChange = (mayGoOn) => {
      const decide: Decide = (who, need) => database.isAllowed(who, need) && mayGoOn(who, need);
      this.#endRevoked();
      this.#listener.endDenied(decide);
      database.endDenied(decide).catch((error: unknown) => {
        failedInBackground(env, error, parts.onBrokenInvariant);
      });
    };
    // Open write transactions cannot be committed once this node is no longer the leader.
    // With several shards, any node may commit.
    if (data.ranges === undefined)
      whenLeadershipEnds(data.replica, () => this.#services.database.transactions.loseWriting());
  }

  /**
   * Rejects with the errors of `open`, and with CONFIG_INVALID when the port for other nodes is in use.
   */
  static async open(config: ServerConfig, options: StartOptions): Promise<DatabaseNode> {
    const {
      onBrokenInvariant = exitForDefect,
      onReplicaFailed = exitForFailedReplica,
      network: givenNetwork,
      isAllowed,
      watchdog: isWatched = false,
      ...given
    } = options;
    const { historyMs, changesMs } = config.store;
    const log = given.log ?? makeJsonLog({ level: config.logLevel });
    const opening = { log, ...given, engine: config.engine };
    const env = envOf(config.data, opening);
    const onDefect = (error: unknown): void => {
      const broken = brokenInvariant(error);
      if (broken !== undefined) onBrokenInvariant(broken);
    };
    const external = externalMetadata(config);
    const copy = config.engine === 'memory' ? new StateCopy() : await StateCopy.open(env.disk);
    const certificates = CertificateFolder.of(config, env);
    const network =
      givenNetwork ??
      (certificates === undefined ? nodeNetwork : makeTlsNetwork(certificates, config.processes));
    const watchdog = isWatched ? new Watchdog(config, log) : undefined;
    const limitsOf = certificates && nodeLimits(certificates, config.processes);
    const nodes = await openNodes(config, { env, network, onDefect, limitsOf });
    nodes.setRegistered(copy.state?.nodes ?? []);
    const { leaderWaitMs } = config.cluster;
    let shards: ShardAccess | undefined;
    const reach: OpenDataOptions['reach'] = (replicas) => {
      shards = new ShardAccess({ env, nodes, replicas, leaderWaitMs });
      return shards.shards;
    };
    try {
      const data = await openData(config.data, {
        ...opening,
        env,
        rootKeys: readEncryptionKeys(config),
        cacheBytes: config.cacheBytes,
        indexMemoryBytes: config.indexMemoryBytes,
        queryLimits: config.query,
        retention: { historyMs, changesMs },
        member: memberOf(nodes, config),
        shards: config.cluster.shards === 0 ? undefined : config.cluster.shards,
        reach,
        onTurn: watchdog?.onTurn,
      });
      shards ??= new ShardAccess({ env, nodes, replicas: data.shards, leaderWaitMs });
      const audit =
        config.engine === 'memory'
          ? await AuditLog.on(new MemoryFile().open, env)
          : await AuditLog.open(env);
      endWhenReplicaFails(data.shards.values(), env, onReplicaFailed);
      watchdog?.start();
      return new DatabaseNode({
        config,
        data,
        nodes,
        shards,
        isAllowed,
        onBrokenInvariant,
        watchdog,
        certificates,
        audit,
        copy,
        external,
        onReplica: (replica) => endWhenReplicaFails([replica], env, onReplicaFailed),
      });
    } catch (error) {
      certificates?.close();
      await nodes.close();
      throw error;
    }
  }

  get env(): Env {
    return this.#data.env;
  }

  /** Never rejects. */
  handle(carrier: Carrier): Promise<void> {
    return this.#listener.handle(carrier);
  }

  /** Starts accepting requests forwarded by other nodes. `url` is where clients reach this node. */
  serveAt(url: string): void {
    const { nodes } = this.#cluster;
    nodes.setOwnUrl(url);
    nodes.service = {
      take: takeForwarded((carrier) => this.handle(carrier)),
      status: () => ownStatus(this.#services),
      shard: this.#shardServer,
      routes: () => routingTableOf(this.#services),
      logins: () => this.#services.access.loginUses.unstored(),
      copy: this.#services.sharded?.copy,
      changeMembers: (body, context) => this.#cluster.takeMemberChange(body, context),
    };
  }

  reload({ cluster, roles }: ServerConfig): void {
    // The supervisor of several processes has checked the settings as they were given.
    if (this.#services.config.processes === 1) checkCluster({ cluster, roles });
    this.#cluster.nodes.setNodes(cluster.peers);
  }

  /** Hands leadership over, and takes no new requests from then on. */
  async drain(): Promise<void> {
    await this.#cluster.drain();
    this.#stopping.abort(themisError('SHUTTING_DOWN', { message: 'the server is stopping' }));
  }

  /**
   * Ends connections whose certificates were revoked. With this node's own, it can reach no other, so
   * clients have to go to another one at once.
   */
  #endRevoked(): void {
    if (this.certificates === undefined) return;
    this.certificates.endInvalid();
    const { isRevoked, current } = this.certificates;
    if (!isRevoked(current.serial) || this.#stopping.signal.aborted) return;
    const message = 'the certificate of this node was revoked; start it again with a new one';
    this.env.log.write('error', message);
    this.#stopping.abort(themisError('SHUTTING_DOWN', { message }));
    this.cutShort();
  }

  /** Ends the requests that are still in progress. */
  cutShort(): void {
    const message = 'the server stopped before the end';
    this.#stopNow.abort(themisError('SHUTTING_DOWN', { message }));
    this.#listener.giveUpCommits();
  }

  /**
   * Called when no client is connected any more. Finishes the requests of other nodes, writes a
   * checkpoint and closes the database.
   */
  async close(): Promise<void> {
    await this.#listener.idle();
    await this.#services.sharded?.close();
    this.#services.access.close();
    this.#services.keyChanges.close();
    this.#services.auditHeads.close();
    await this.#services.audit.close();
    await this.#services.auditForwarder?.close();
    this.certificates?.close();
    const { transactions, cursors } = this.#services.database;
    transactions.rollbackAll();
    await cursors.closeAll();
    if (!(await this.#inTime(this.#writeOut(), writeOutMsMax))) {
      this.#logNotWritten(`it takes longer than ${writeOutMsMax / 1000} s`);
    }
    const timeoutMs = this.#closeMsMax;
    const hasClosed = await this.#inTime(this.database.close(), timeoutMs);
    await this.#cluster.close();
    await this.#watchdog?.stop();
    if (!hasClosed) throw notClosed(timeoutMs);
  }

  async #writeOut(): Promise<void> {
    await this.database.checkpoint().catch((error: unknown) => {
      // Acknowledged writes are in the log, which the next start replays.
      if (!hasCode(error, 'STORE_FAILED', 'DISK_FULL')) throw error;
      this.#logNotWritten(error.message);
    });
  }

  #logNotWritten(reason: string): void {
    const message = 'the checkpoint at shutdown failed; the next start replays the log';
    this.env.log.write('warn', message, { reason });
  }

  /** The time allowed for closing. A node that leads again first has to hand leadership over. */
  get #closeMsMax(): number {
    return this.#data.replica.isAlone
      ? storeCloseMsMax
      : storeCloseMsMax + transferElections * this.#services.config.cluster.electionMs;
  }

  /** Resolves with whether `work` ended in time. On a full disk it may wait for ever. */
  #inTime(work: Promise<void>, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.env.timers.after(timeoutMs, () => resolve(false));
      work.then(() => resolve(true), reject).finally(() => timer.cancel());
    });
  }
}

/** A checkpoint may have much to write, but must not wait for ever for a disk that hangs. */
const writeOutMsMax = 60_000;
const storeCloseMsMax = 10_000;
/** A replica waits this many election timeouts for another node to take over leadership. */
const transferElections = 2;

function whenLeadershipEnds(replica: Replica, run: () => void): void {
  let isLeading = replica.status().role === 'leader';
  replica.onRoleChange(({ role }) => {
    const hasEnded = isLeading && role !== 'leader';
    isLeading = role === 'leader';
    if (hasEnded) run();
  });
}

function notClosed(timeoutMs: number): Error {
  return themisError('STORE_FAILED', {
    message: `the store did not close within ${timeoutMs / 1000} s (is the disk full?); acknowledged writes are safe and are replayed at the next start`,
  });
}

/** Opens the connections to other nodes. A node without a number runs alone and has none. */
function openNodes(
  { cluster }: ServerConfig,
  world: Pick<ClusterNodesOptions, 'env' | 'network' | 'onDefect' | 'limitsOf'>,
): Promise<ClusterNodes> {
  const isAlone = cluster.node === 0;
  return ClusterNodes.open({
    ...world,
    clusterId: cluster.id,
    nodeId: isAlone ? 1 : cluster.node,
    listen: isAlone ? undefined : cluster.listen,
    nodes: isAlone ? [] : cluster.peers,
  });
}

function memberOf(nodes: ClusterNodes, { cluster }: ServerConfig): OpenDataOptions['member'] {
  if (cluster.node === 0) return undefined;
  const { nodeId, ids, transport } = nodes;
  const { tickMs, heartbeatMs, electionMs, leaseMs, snapshotBytesPerSecond, replicas } = cluster;
  const listed = [...new Set([nodeId, ...cluster.peers.map(({ id }) => id)])];
  return {
    nodeId,
    grows: listed.length === 1 || cluster.metadata !== 'embedded',
    replicas,
    // A node that is waiting to be added does not know the members yet.
    members: cluster.join ? [] : listed,
    peers: ids.filter((id) => id !== nodeId),
    transport,
    snapshotBytesPerSecond,
    timing: { tickMs, heartbeatMs, electionMs, leaseMs },
  };
}

function makeServices(
  { config, data, audit, onBrokenInvariant, ...given }: NodeParts,
  cluster: Cluster,
  ends: Pick<Services, 'stopping' | 'stopNow'>,
): Services {
  const { env } = data;
  const { limits } = config;
  const database = new OpenDatabase(data, {
    limits,
    makeId: () => cluster.ids.make(randomBytes(18).toString('base64url')),
    onFailure: (error) => failedInBackground(env, error, onBrokenInvariant),
    isAllowed: (principal, need) => isAllowed(principal, need),
  });
  const access = new Access({
    replica: data.replica.store,
    passwordCost: limits.passwordCost,
    loginIdleMs: limits.loginIdleMs,
    isSecured: config.certs !== '',
    oidc: config.oidc,
    // With several shards, reading the users fails on such a node.
    isCutOff: () => data.ranges === undefined && !data.replica.status().leader,
    env,
    database,
    onLogin: ({ isRight, ...facts }) => audit.count(isRight ? 'LOGIN' : 'LOGIN_FAILED', facts),
    // Every node writes it down, as the one that took the order may be the one that is cut off.
    onRevoked: ({ who, serial, reason }) =>
      audit.count('CERTIFICATE_REVOKED', { who, serial_number: serial, reason }),
    catchUp: () =>
      data.ranges !== undefined
        ? Promise.resolve(data.store.refresh())
        : data.replica.awaitReadable({ type: 'strong' }, { timeoutMs: cluster.leaderWaitMs }),
  });
  const { isAllowed = access.isAllowed } = given;
  const orders = given.certificates && new Orders(database, given.certificates, env.clock);
  const sharded =
    data.ranges && new ShardedNode({ ...given, config, data, database, cluster, orders, audit });
  const metrics = new ServerMetrics();
  if (given.certificates !== undefined) {
    metrics.watchCertificates({ certificates: given.certificates, access, clock: env.clock });
  }
  metrics.watch({ database, data, cluster, startedMs: env.clock.nowMs() });
  const auditForwarder = config.audit.url ? new AuditForwarder(audit, env, config) : undefined;
  metrics.watchAudit(audit, auditForwarder);
  const auditHeads = new AuditHeads({
    env,
    database,
    ask: async () => {
      if (data.replica.status().role !== 'leader') return [];
      const nodes = await allNodes(
        cluster.nodes,
        ownStatus({ cluster, data, database, audit, sharded }),
      );
      return nodes.flatMap(({ id, audit: head }) =>
        head === undefined ? [] : [{ node: id, ...head }],
      );
    },
  });
  let document: string | undefined;
  return {
    config,
    env,
    jsonLimits: { depthMax: limits.depthMax, attributesMax: limits.attributesMax },
    database,
    data,
    cluster,
    sharded,
    access,
    users: new Users(access, env.clock, config),
    keyChanges: new KeyChanges(database, () => data.replica.status().role === 'leader'),
    orders,
    isAllowed,
    audit,
    auditForwarder,
    auditHeads,
    certificates: given.certificates,
    metrics,
    metricsHistory: metrics.keepHistory(data, ends.stopping),
    ...ends,
    onBrokenInvariant,
    openApi: () => (document ??= JSON.stringify(openApiOf(routes, version))),
  };
}

function failedInBackground(
  env: Env,
  error: unknown,
  onBrokenInvariant: (error: InvariantError) => void,
): void {
  env.log.write('error', 'a cursor could not be closed', {
    error: error instanceof Error ? (error.stack ?? error.message) : String(error),
  });
  const broken = brokenInvariant(error);
  if (broken !== undefined) onBrokenInvariant(broken);
}

function shortId(): string {
  return randomBytes(3).toString('base64url');
}
