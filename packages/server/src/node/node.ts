import { BackupService } from '@themisdb/backup';
import { setMaxListeners } from 'node:events';
import {
  AuditForwarder,
  AuditHeads,
  AuditLog,
  Authenticator,
  AuthState,
  LoginThrottle,
  MemoryFile,
  RequestsPerSecond,
  RowAudit,
  Users,
  UserTraffic,
} from '@themisdb/auth';
import { hasCode, Quota, type Env, type Log, type LogLevel } from '@themisdb/base';
import {
  briefStatuses,
  Cluster,
  ClusterIdentity,
  ClusterNodes,
  ShardAccess,
  StateCopy,
  type ClusterNodesOptions,
  SnapshotLoans,
  type SessionLinks,
} from '@themisdb/cluster';
import {
  LiveQueries,
  makeDatabase,
  OpenDatabase,
  unrestricted,
  type Authorizer,
  type Database,
} from '@themisdb/database';
import { themisError, version } from '@themisdb/protocol';
import { timingOf } from '@themisdb/replication';
import { embeddedSql, SqlEngine } from '@themisdb/sql-session';
import type { PostgresSocket } from '../contract/sql-connections.ts';
import { connectToPostgres } from '../postgres/remote-connection.ts';
import { LargeRequests } from '../requests/large-requests.ts';
import { Replication } from '../requests/replication.ts';
import { statementServer } from '../requests/sql-requests.ts';
import { LocalFronts } from './local-fronts.ts';
import type { NodeOptions, SessionRole } from './node-options.ts';
import { openClock } from './open-clock.ts';
import type { ClientPort } from './open-fronts.ts';
import { openRepository } from './open-repository.ts';
import { checkCluster } from '../config/cluster.ts';
import { readEncryptionKeys } from '../config/encryption-keys.ts';
import { isSafeUrl } from '../config/external-urls.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { NodeData } from '../contract/node-data.ts';
import { CertificateFolder } from '../env/certificate-folder.ts';
import { FolderGauge, historyBytesMaxOf } from '../env/disk-space.ts';
import { makeJsonLog, nodeNetwork } from '../env/index.ts';
import { nodeLimits } from '../env/node-profile.ts';
import { ThreadedSqlParser } from '../env/sql-parser.ts';
import { makeTlsNetwork } from '../env/tls-network.ts';
import { forwardedRequestHandler } from '../http/forwarding/forwarded-transport.ts';
import { fromAllNodes, reportForPeer, updateUsersOnOtherNodes } from '../requests/node-reports.ts';
import { openApiOf } from '../http/routes/admin/openapi.ts';
import { ownStatus } from '../http/routes/admin/topology.ts';
import { routes } from '../http/routes/index.ts';
import {
  brokenInvariant,
  failedInBackground,
  reportBug,
  type BugHandlers,
} from '../requests/broken-invariant.ts';
import { Listener } from '../http/routing/listener.ts';
import { withAvailableToken } from '../http/routing/record-placement.ts';
import type { Services } from '../requests/services.ts';
import { HostGuard } from '../http/transport/host-guard.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import { PostgresListener } from '../postgres/listener.ts';
import { localAddress } from '../contract/local-clients.ts';
import { factsOf } from '../postgres/startup.ts';
import { acceptTunnel, isTunnel } from './postgres-tunnel.ts';
import { LostNodes } from '../recovery/lost-nodes.ts';
import { MajorityRecovery } from '../recovery/majority-recovery.ts';
import { localBackend } from '../sharing/backend.ts';
import { defaultRetention } from '@themisdb/storage';
import { FolderOwner } from '../sharing/owner.ts';
import { SignedRequests, trustOf } from '../signed-requests/signed-requests.ts';
import { watchProcesses } from '../telemetry/process-metrics.ts';
import { ServerMetrics } from '../telemetry/metrics.ts';
import { RecentLog } from '../telemetry/recent-log.ts';
import { StatementStatistics } from '../telemetry/statement-statistics.ts';
import { exitForBug, exitIfTesting } from './bug-exit.ts';
import { watchCertificates } from './certificate-watch.ts';
import { Growth, withGrownCluster } from './cluster/growth.ts';
import { externalMetadata, type ShardedNodeDeps } from './cluster/sharded-node.ts';
import { openTenants } from './open-tenants.ts';
import { keepLoginsAlive } from './keep-logins-alive.ts';
import {
  acceptSessions,
  connectProcesses,
  followShards,
  linkToOwner,
  betweenProcesses,
} from './processes/join-processes.ts';
import { openMirrorData } from './processes/open-mirror.ts';
import { OwnerIds, type SharedIds } from './processes/shared-ids.ts';
import type { OwnerServices } from './processes/owner-services.ts';
import { OwnRevocation } from './own-revocation.ts';
import { ErasureJobs } from './erasure-jobs.ts';
import { NodePurges } from './node-purges.ts';
import { PlaintextPurges } from './plaintext-purges.ts';
import { prepareRevocation } from './prepare-revocation.ts';
import { routingTableOf } from './routing-table.ts';
import { endWhenReplicaFails, exitForFailedReplica } from './storage/failed-replica.ts';
import { migrateFolder, withCurrentNames } from './storage/folder-migration.ts';
import { identityMissing } from './storage/missing-files.ts';
import { untilMajorityIsUpgraded } from './upgraded-majority.ts';
import { serverRetention } from '../sharing/folder-options.ts';
import { FolderVersion } from './storage/folder-version.ts';
import { mustRequireLoginIfMarked } from './storage/login-marker.ts';
import { envOf, openData, openReserve, type OpenDataOptions } from './storage/open.ts';
import { closeJobs, openJobs } from './jobs.ts';
import { watchLiveQueries } from '../telemetry/live-metrics.ts';
import { LazyGraphql } from '../requests/lazy-graphql.ts';
import { Incidents } from '../telemetry/incidents.ts';
import { nodeHost } from '../postgres/node-host.ts';
import { keepDroppingOrphanedSchemas } from '../postgres/orphaned-schemas.ts';
import { monitorHeap } from '../env/heap-monitor.ts';
import { processMemoryBytes } from '../config/memory.ts';
import { FolderGuard, lastingIdentityOf } from '../env/folder-guard.ts';

interface NodeServices extends Services {
  readonly growth: Growth;
}

/** Monitors the event loop of a node. */
export interface NodeWatchdog {
  readonly onTimeSlice: OpenDataOptions['onTimeSlice'];
  start(): void;
  stop(): Promise<void>;
}

/** The running parts of an embedded database, around which a node can be built later. */
export interface EmbeddedParts extends Pick<
  Services,
  'database' | 'access' | 'sql' | 'live' | 'statements' | 'sqlConnections'
> {
  readonly diskMeter: Services['tenants']['disk'];
  /** Sets the source of the ids of cursors and transactions. */
  useIds(makeId: () => string): void;
}

/** The components of a node. Each depends on those before it. */
interface NodeDeps
  extends
    Pick<ShardedNodeDeps, 'copy' | 'external' | 'onReplica' | 'diskGauge'>,
    Pick<NodeOptions, 'connectToPublisher' | 'openBackups' | 'testing'>,
    Pick<Services, 'incidents' | 'logging' | 'tracer'> {
  readonly guard?: FolderGuard | undefined;
  readonly config: ServerConfig;
  readonly data: NodeData;
  readonly nodes: ClusterNodes;
  readonly shards: ShardAccess;
  readonly isAllowed: Authorizer | undefined;
  readonly bugs: BugHandlers;
  readonly metrics: ServerMetrics;
  readonly watchdog: NodeWatchdog | undefined;
  readonly certificates: CertificateFolder | undefined;
  /** Undefined in a session process, which has `owner` instead. */
  readonly audit: AuditLog | undefined;
  readonly owner?: OwnerServices | undefined;
  readonly sharedIds?: SharedIds | undefined;
  /** When the node has started, if that was before this process. */
  readonly startedMs?: number | undefined;
  readonly statements: StatementStatistics;
  readonly recentLog: RecentLog;
  readonly lostNodes: LostNodes;
  readonly embedded?: EmbeddedParts;
}

/** A complete server without its HTTP port: data, cluster membership and request handling. */
export class DatabaseNode {
  readonly database: Database;
  /** Undefined if the setting `certs` is empty. */
  readonly certificates: CertificateFolder | undefined;
  readonly #data: NodeData;
  readonly #cluster: Cluster;
  readonly #services: NodeServices;
  readonly #listener: Listener;
  readonly #postgres: PostgresListener;
  readonly #shardServer: ShardAccess['server'];
  readonly #watchdog: NodeWatchdog | undefined;
  readonly #sharedIds: SharedIds | undefined;
  readonly #stopping = new AbortController();
  readonly #stopNow = new AbortController();
  #owner: FolderOwner | undefined;
  /** The number of SQL statements that this node is running for other nodes. */
  #statementsOfPeers = 0;

  readonly #guard: FolderGuard | undefined;
  readonly #ownRevocation: OwnRevocation | undefined;

  private constructor(deps: NodeDeps) {
    const { config, data, nodes } = deps;
    const { env } = data;
    const run = randomId(env, 3);
    const { leaderWaitMs } = config.cluster;
    this.#data = data;
    this.#watchdog = deps.watchdog;
    this.#guard = deps.guard;
    this.#sharedIds = deps.sharedIds;
    this.certificates = deps.certificates;
    const shards = deps.shards.leaderships;
    this.#shardServer = deps.shards.server;
    this.#cluster = new Cluster({
      env,
      nodes,
      shards,
      run,
      leaderWaitMs,
      joins: config.cluster.join,
      disk: data.diskHealth,
    });
    data.diskHealth.probeWhile(() => nodes.hasOthers && config.engine !== 'memory');
    // Every request in progress may add a listener.
    setMaxListeners(0, this.#stopping.signal, this.#stopNow.signal);
    this.#services = makeServices(deps, this.#cluster, {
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
      idPrefix: `${randomId(env, 5)}-`,
    });
    this.#postgres = new PostgresListener(nodeHost(this.#services));
    keepDroppingOrphanedSchemas(this.#services);
    this.database = makeDatabase(
      this.#services.database,
      'default',
      embeddedSql(this.#services.sql),
      this.#services.live,
    );
    const { access, database } = this.#services;
    if (this.certificates !== undefined) {
      watchCertificates(this.certificates, this.#services);
      const folder = config.engine === 'memory' ? undefined : config.data;
      const own = (this.#ownRevocation = new OwnRevocation(folder));
      this.certificates.onOwnRevocation = (serial) => {
        own.record(serial);
        this.#endRevoked();
      };
      this.#endRevoked();
    }
    this.#services.growth.onManaged(() => this.certificates && prepareRevocation(this.#services));
    keepLoginsAlive(this.#services);
    this.#services.recovery.watch(() => {
      this.#stopServing(
        'this node was declared lost, and its cluster has continued without it; stop it',
      );
      // The backup target and an external metadata store now belong to the recovered cluster.
      void closeJobs(this.#services);
      this.#cluster.manager?.close();
    });
    if (deps.embedded === undefined) deps.statements.keepSaving(this.#stopping.signal);
    access.onChange((mayContinue) => {
      const authorizer: Authorizer = (who, accessRequest) =>
        database.isAllowed(who, accessRequest) && mayContinue(who, accessRequest);
      this.#endRevoked();
      this.#listener.endDenied(authorizer);
      this.#postgres.reauthorize(database.isAllowed, mayContinue);
      database.closeUnauthorized(authorizer).catch((error: unknown) => {
        this.reportFailure(error);
      });
    });
    if (deps.owner !== undefined) followShards(this.#services, deps.shards);
    deps.testing?.onOpened({ data, shards: deps.shards, database });
  }

  /**
   * Opens the node's data and connects to its peers.
   *
   * @throws The errors of `open`, and CONFIG_INVALID if the cluster port is in use.
   */
  static async open(
    settings: ServerConfig,
    options: NodeOptions,
    makeWatchdog?: (log: Log) => NodeWatchdog,
  ): Promise<DatabaseNode> {
    const {
      onBrokenInvariant = exitForBug,
      onBug: afterBug = exitIfTesting,
      onReplicaFailed = exitForFailedReplica,
      network: givenNetwork,
      diskGauge: givenGauge,
      isAllowed,
      connectToPublisher,
      openBackups,
      testing,
      processes,
      ...given
    } = options;
    const logging = { level: settings.logLevel };
    const log = given.log ?? makeJsonLog({ level: () => logging.level });
    const opening = { log, ...given, engine: settings.engine };
    const hasFolder = settings.engine !== 'memory' && given.env === undefined;
    const guard =
      hasFolder && processes?.role !== 'session' ? new FolderGuard(settings.data) : undefined;
    const unguarded = envOf(settings.data, opening);
    const machine = guard?.adapt(unguarded) ?? unguarded;
    const reserve = await openReserve(machine, opening);
    const diskGauge =
      givenGauge ??
      (settings.engine === 'memory' ? undefined : new FolderGauge(settings.data, reserve));
    const recentLog = new RecentLog(machine.log, machine.clock);
    const clusterVersion = await FolderVersion.open(
      settings.engine === 'memory' ? undefined : machine.disk,
      { joins: settings.cluster.join },
    );
    const tracer = await openTracer(settings, recentLog);
    const env = {
      ...machine,
      heap: makeWatchdog && monitorHeap(processMemoryBytes(settings.memoryBytes)),
      log: tracer?.withTraceIds(recentLog) ?? recentLog,
      tracer,
      clusterVersion,
      reportBug: (error: unknown): void => failedInBackground(env.log, error, bugs),
    };
    const metrics = new ServerMetrics();
    const bugs: BugHandlers = {
      onBrokenInvariant,
      onBug(error) {
        metrics.bugs.value++;
        afterBug(error);
      },
    };
    const onBug = (error: unknown): void => reportBug(error, bugs);
    const external = externalMetadata(settings);
    // Refuse a mistyped target or a missing secret now, rather than at the first backup.
    if (settings.backup.target !== '') openRepository(settings.backup, { variables: process.env });
    const folder =
      settings.engine === 'memory' ? undefined : withCurrentNames(env.disk, clusterVersion);
    const copy = folder === undefined ? new StateCopy() : await StateCopy.open(folder);
    const certificates = CertificateFolder.of(settings, env);
    const config = withGrownCluster(settings, copy.state, certificates?.current.identity.cluster);
    // The processes of a node talk over sockets in a private folder, and no other node can join them.
    const nodeCertificates = processes === undefined ? certificates : undefined;
    const network =
      givenNetwork ?? (nodeCertificates ? makeTlsNetwork(nodeCertificates) : nodeNetwork);
    const session = processes?.role === 'session' ? processes : undefined;
    const watchdog = makeWatchdog?.(log);
    const limitsOf = nodeCertificates && nodeLimits(nodeCertificates);
    const identity = await ClusterIdentity.open(env, folder, copy.state?.uuid);
    if (session !== undefined) await identity.adopt(session.clusterUuid);
    const world = {
      env,
      network,
      identity,
      onBug,
      limitsOf,
      ...(processes && betweenProcesses(env)),
    };
    const nodes = await openNodes(config, world, session);
    const source =
      session && (await linkToOwner(session, { env, network, clusterId: config.cluster.id }));
    nodes.setRegistered(copy.state?.nodes ?? []);
    const { leaderWaitMs } = config.cluster;
    const statements = new StatementStatistics({
      ...config.query,
      env,
      disk: folder,
      node: nodes.ownerId,
    });
    let shards!: ShardAccess;
    const connectShards: OpenDataOptions['connectShards'] = (replicas, shardCount) => {
      const calls = source?.link ?? testing?.shardCalls ?? nodes;
      shards = new ShardAccess({ env, nodes: calls, replicas, shardCount, leaderWaitMs });
      return shards.shards;
    };
    try {
      if (clusterVersion.isOutdated && clusterVersion.canRollBack)
        await untilMajorityIsUpgraded(env, nodes, copy.state);
      const { openEngine } = opening;
      await migrateFolder(env, clusterVersion, { hasPeers: nodes.hasOthers, openEngine });
      const lostNodes = new LostNodes(folder, nodes);
      await lostNodes.load();
      await statements.load();
      const dataOptions = {
        ...opening,
        env,
        reserve,
        version: clusterVersion,
        clock: await openClock(config, env, nodes),
        rootKeys: readEncryptionKeys(config),
        memoryBytes: config.memoryBytes,
        queryLimits: config.query,
        retention: serverRetention(config, given.env === undefined),
        scrub: config.store,
        diskStallMs: config.limits.diskStallMs,
        historyBytesMax: await historyBytesMaxOf(config, given.env === undefined),
        member: memberOf(nodes, config),
        replication: replicationOf(nodes, config),
        shards: config.cluster.shards === 0 ? undefined : config.cluster.shards,
        connectShards,
        leaderWaitMs,
        wholeBytesMax: config.cluster.wholeBytesMax,
        onTimeSlice: watchdog?.onTimeSlice,
        onFinish: config.query.statementsMax === 0 ? undefined : statements.record,
        // Session processes could not follow a path that only this process has.
        pinsFolder: hasFolder && processes === undefined,
        queryIdPrefix: `${session?.id ?? config.cluster.node}-`,
        mirrors: processes?.role === 'owner' ? processes.mirrors : undefined,
      } satisfies OpenDataOptions;
      const data =
        source === undefined
          ? await openData(config.data, testing?.dataOptions(dataOptions) ?? dataOptions)
          : await openMirrorData(source, dataOptions);
      const isFounder = nodes.lacksIdentity && nodes.hasOthers && !config.cluster.join;
      if (isFounder && data.coordinator.catalog().all().length > 0) {
        await data.close();
        throw identityMissing();
      }
      await nodes.bootstrap();
      if (processes !== undefined) await connectProcesses(nodes, processes);
      const ownerRole = processes?.role === 'owner' ? processes : undefined;
      const ownerIds = ownerRole && (await OwnerIds.create(ownerRole, env, data.mirrors!));
      const audit = source === undefined ? await openAudit(config, data.env) : undefined;
      const incidents = new Incidents(data.clock);
      if (reserve !== undefined) await incidents.noteStart(env);
      endWhenReplicaFails(data.shards.values(), env, onReplicaFailed);
      guard?.watch(env, (failure) => {
        env.log.write('error', failure.message);
        onReplicaFailed({ ...data.replica.status(), role: 'failed', failure: failure.message });
      });
      watchdog?.start();
      const node = new DatabaseNode({
        config,
        data,
        owner: source?.owner,
        sharedIds: ownerIds ?? source?.ids,
        startedMs: session?.startedMs,
        nodes,
        shards,
        isAllowed,
        bugs,
        metrics,
        watchdog,
        certificates,
        audit,
        statements,
        recentLog,
        logging,
        tracer,
        incidents,
        lostNodes,
        diskGauge,
        guard,
        copy,
        external,
        testing,
        connectToPublisher,
        openBackups,
        onReplica: (replica) => endWhenReplicaFails([replica], env, onReplicaFailed),
      });
      if (ownerRole !== undefined)
        node.#services.sessionLinks = await acceptSessions(
          ownerRole,
          node.#services,
          { network, shards, ids: ownerIds! },
          onBug,
        );
      return node;
    } catch (error) {
      certificates?.close();
      await nodes.close();
      throw error;
    }
  }

  /** Builds a node around an embedded database, so that it can serve HTTP. End it with `detach`. */
  static async attach(
    config: ServerConfig,
    data: NodeData,
    embedded: EmbeddedParts,
    bugs: BugHandlers,
  ): Promise<DatabaseNode> {
    const { env, shards: replicas, shardCount } = data;
    const isMemory = config.engine === 'memory';
    const audit = await openAudit(config, env);
    const onBug = (error: unknown): void => reportBug(error, bugs);
    const identity = await ClusterIdentity.open(env, isMemory ? undefined : env.disk);
    const nodes = await openNodes(config, { env, network: nodeNetwork, identity, onBug });
    await nodes.bootstrap();
    const { leaderWaitMs } = config.cluster;
    nodes.clock = data.clock;
    return new DatabaseNode({
      config,
      data,
      embedded,
      nodes,
      bugs,
      audit,
      shards: new ShardAccess({ env, nodes, replicas, shardCount, leaderWaitMs }),
      metrics: new ServerMetrics(),
      statements: embedded.statements,
      recentLog: new RecentLog(env.log, env.clock),
      logging: { level: config.logLevel },
      incidents: new Incidents(data.clock),
      lostNodes: new LostNodes(undefined, nodes),
      diskGauge: isMemory ? undefined : new FolderGauge(config.data, data.reserve),
      copy: new StateCopy(),
      onReplica() {},
      isAllowed: undefined,
      watchdog: undefined,
      certificates: undefined,
      tracer: undefined,
      external: undefined,
    });
  }

  get metrics(): ServerMetrics {
    return this.#services.metrics;
  }

  get logLevel(): LogLevel {
    return this.#services.logging.level;
  }

  get nodes(): ClusterNodes {
    return this.#cluster.nodes;
  }

  get sessionLinks(): SessionLinks | undefined {
    return this.#services.sessionLinks;
  }

  get env(): Env {
    return this.#data.env;
  }

  /** Reports an error that no caller has handled. */
  readonly reportFailure = (error: unknown): void =>
    failedInBackground(this.env.log, error, this.#services);

  /**
   * Creates the administrator of the setting `password`, unless the server has users already.
   *
   * @throws CONFIG_INVALID if the folder needs an administrator, and has none.
   */
  async addFirstUser(): Promise<void> {
    const { config, users, access, env } = this.#services;
    if (config.password !== '') await users.addFirst('postgres', config.password);
    if (config.engine !== 'memory') await mustRequireLoginIfMarked(access, env, config.data);
  }

  /** Serves one request. Never rejects. */
  handle(transport: RequestTransport): Promise<void> {
    const applying = this.#data.catchUp?.();
    // A process that cannot follow its owner is ended.
    return (
      applying?.then(
        () => this.#serve(transport),
        () => transport.abort(),
      ) ?? this.#serve(transport)
    );
  }

  #serve(transport: RequestTransport): Promise<void> {
    if (!isTunnel(transport)) return this.#listener.handle(transport);
    this.#postgres.accept(...acceptTunnel(this.#services, transport));
    return Promise.resolve();
  }

  /** Serves a PostgreSQL client. */
  accept(client: PostgresSocket): void {
    this.#postgres.accept(client.socket, factsOf(client), client);
  }

  /** Lets programs use the data folder with `open()`, for as long as this node trusts everyone on its machine. */
  async shareFolder(): Promise<void> {
    const { config, access, authenticator, database, env } = this.#services;
    const fronts = new LocalFronts(config, this, unrestricted);
    const owner = (this.#owner = new FolderOwner(config.data, {
      backend: localBackend(this.database, database.store, {
        postgres: (stream, local) =>
          this.#postgres.accept(stream, { address: localAddress, local }),
        http: (socket, client) => void fronts.accept(socket, client).catch(this.reportFailure),
      }),
      log: env.log,
      options: {
        retention: { ...defaultRetention, ...serverRetention(config, true) },
        rootKeys: config.encryptionKeys || config.encryptionKeysCommand,
      },
      onError: (error) => {
        if (brokenInvariant(error) !== undefined) this.reportFailure(error);
      },
      refusal: () => {
        if (!access.snapshot.isOpen || authenticator.awaitsAdministrator)
          return 'a server that requires a login';
        const isAlone = config.cluster.node === 0 && this.#cluster.nodes.ids.length <= 1;
        return isAlone ? undefined : 'a node of a cluster';
      },
    }));
    // The users must be known first. A member of a cluster may have no leader yet, but takes no guests anyway.
    try {
      if (config.cluster.node === 0) await access.refresh();
    } catch (error) {
      return env.log.write('warn', 'other processes cannot open the folder', { error });
    }
    access.onChange(() => owner.review());
    await owner.invite();
  }

  /** Starts accepting requests forwarded by other nodes. `url` is where clients reach this node. */
  serveAt(url: string): void {
    const { nodes } = this.#cluster;
    const serveStatement = statementServer(this.#services);
    nodes.setOwnUrl(url);
    nodes.service = {
      ...this.#cluster.service,
      take: forwardedRequestHandler((transport) => this.handle(transport)),
      status: (known) => ownStatus(this.#services, known),
      shard: this.#shardServer,
      routes: () => routingTableOf(this.#services),
      logins: () => this.#services.access.loginActivity.unsaved(),
      statement: (request, from) => {
        this.#statementsOfPeers++;
        return serveStatement(request, from).finally(() => this.#statementsOfPeers--);
      },
      report: (request) =>
        this.#data.catchUp?.()?.then(() => reportForPeer(this.#services, request)) ??
        reportForPeer(this.#services, request),
    };
  }

  reload({ cluster, roles, logLevel }: ServerConfig): void {
    checkCluster({ cluster, roles });
    if (!this.nodes.hasProcesses) this.nodes.setNodes(cluster.peers);
    this.#services.logging.level = logLevel;
  }

  /** Drains the node, gives the requests of its clients `graceMs` to end, and closes it. */
  async stop(ports: readonly ClientPort[], graceMs: number): Promise<void> {
    await this.drain();
    // This also aborts requests forwarded by other nodes, which bypass the ports.
    const timer = this.env.timers.after(graceMs, () => this.abortRequests());
    await Promise.all(ports.map((each) => each.close(graceMs)));
    await this.close();
    timer.cancel();
  }

  /** Reports that the node is stopping, transfers leadership to other nodes, then rejects new requests. */
  async drain(): Promise<void> {
    const { stopDelayMs } = this.#services.config.limits;
    const noticing = stopDelayMs > 0 ? this.env.timers.sleep(stopDelayMs) : undefined;
    await this.#owner?.close();
    await this.#cluster.drain();
    await noticing;
    this.#stopping.abort(themisError('SHUTTING_DOWN', { message: 'the server is stopping' }));
  }

  /**
   * Closes connections whose certificates were revoked. If this node's own certificate was revoked, it
   * can no longer reach its peers, so it stops serving and clients fail over at once. A node without peers
   * keeps serving, and loads its renewed certificate as usual.
   */
  #endRevoked(): void {
    if (this.certificates === undefined) return;
    this.certificates.endInvalid();
    const { isRevoked, current } = this.certificates;
    const isListed = isRevoked(current.serial) && this.#cluster.nodes.hasOthers;
    if (isListed || this.#ownRevocation?.serial === current.serial)
      this.#stopServing('the certificate of this node was revoked; start it again with a new one');
  }

  #stopServing(message: string): void {
    if (this.#stopping.signal.aborted) return;
    this.env.log.write('error', message);
    this.#stopping.abort(themisError('SHUTTING_DOWN', { message }));
    this.abortRequests();
  }

  /** Aborts the requests that are still in flight. */
  abortRequests(): void {
    const message = 'the server stopped before the request finished';
    this.#stopNow.abort(themisError('SHUTTING_DOWN', { message }));
    this.#listener.giveUpCommits();
  }

  /**
   * Called when no client is connected any more. Serves the requests and snapshots of other nodes until they
   * have ended or `abortRequests` is called, writes a checkpoint and closes the database.
   */
  async close(): Promise<void> {
    await this.#owner?.close();
    const isNeeded = (): boolean => this.#shardServer.isInUse || this.#statementsOfPeers > 0;
    while (isNeeded() && !this.#stopNow.signal.aborted) await this.env.timers.sleep(peersPollMs);
    await this.sessionLinks?.close();
    await this.#closeServices();
    this.#services.access.close();
    const { transactions, cursors } = this.#services.database;
    transactions.rollbackAll();
    await cursors.closeAll();
    if (!(await this.#finishesWithin(this.#checkpoint(), checkpointMsMax))) {
      this.#logCheckpointFailure(`it takes longer than ${checkpointMsMax / 1000} s`);
    }
    const timeoutMs = this.#closeMsMax;
    const hasClosed = await this.#finishesWithin(this.database.close(), timeoutMs);
    await this.#sharedIds?.close();
    await this.#cluster.close();
    this.#guard?.close();
    await this.#watchdog?.stop();
    await this.#services.tracer?.close();
    if (!hasClosed) throw notClosed(timeoutMs);
  }

  /** Ends a node of `attach`, and leaves its database open. */
  async detach(): Promise<void> {
    this.#stopping.abort(themisError('SHUTTING_DOWN', { message: 'the database is closed' }));
    this.abortRequests();
    await this.#closeServices();
    await this.#cluster.close();
  }

  async #closeServices(): Promise<void> {
    await this.#listener.idle();
    // A commit without a quorum ends only when the store closes.
    await this.#finishesWithin(this.#postgres.close(), statementsEndMsMax);
    this.#services.sqlParser.close();
    this.#services.recovery.close();
    await this.#finishesWithin(closeJobs(this.#services), statementsEndMsMax);
    await this.#services.growth.close();
    this.#services.auditHeads.close();
    await this.#finishesWithin(this.#services.rowAudit.close(), statementsEndMsMax);
    await this.#services.audit.close();
    await this.#services.auditForwarder?.close();
    this.certificates?.close();
  }

  async #checkpoint(): Promise<void> {
    await this.#services.statements.save();
    if (this.#data.replica.isMirror === true) return;
    await this.database.checkpoint().catch((error: unknown) => {
      // Acknowledged writes are in the log, which the next start replays.
      if (!hasCode(error, 'STORE_FAILED', 'DISK_FULL')) throw error;
      this.#logCheckpointFailure(error.message);
    });
  }

  #logCheckpointFailure(reason: string): void {
    const message = 'the checkpoint at shutdown failed; the next start replays the log';
    this.env.log.write('warn', message, { reason });
  }

  /** The time allowed for closing. It includes a leadership transfer, in case the node was re-elected. */
  get #closeMsMax(): number {
    return this.#data.replica.isAlone
      ? storeCloseMsMax
      : storeCloseMsMax + transferElections * this.#services.config.cluster.electionMs;
  }

  /** Resolves to whether `work` finished in time. On a full disk, `work` may never finish. */
  #finishesWithin(work: Promise<void>, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.env.timers.after(timeoutMs, () => resolve(false));
      work.then(() => resolve(true), reject).finally(() => timer.cancel());
    });
  }
}

/**
 * The time limit for the checkpoint at shutdown. It is long enough for a large checkpoint, but keeps a
 * hung disk from blocking the shutdown forever.
 */
const checkpointMsMax = 60_000;
const peersPollMs = 20;
const statementsEndMsMax = 1_000;
const storeCloseMsMax = 10_000;
/** A replica waits this many election timeouts for another node to take over leadership. */
const transferElections = 2;

function notClosed(timeoutMs: number): Error {
  return themisError('STORE_FAILED', {
    message: `the store did not close within ${timeoutMs / 1000} s (is the disk full?); acknowledged writes are safe and are replayed at the next start`,
  });
}

function openAudit({ engine }: ServerConfig, env: Env): Promise<AuditLog> {
  return engine === 'memory' ? AuditLog.on(new MemoryFile().open, env) : AuditLog.open(env);
}

async function openTracer(config: ServerConfig, log: Log): Promise<Services['tracer']> {
  if (config.tracing.url === '') return undefined;
  const { OtlpTracer } = await import('../telemetry/otlp-tracer.ts');
  return new OtlpTracer(config, log);
}

/** Opens the connections to other nodes. A standalone node (`cluster.node` 0) starts without any. */
function openNodes(
  { cluster }: ServerConfig,
  world: Pick<
    ClusterNodesOptions,
    'env' | 'network' | 'identity' | 'onBug' | 'limitsOf' | 'channelLimits'
  >,
  session?: SessionRole,
): Promise<ClusterNodes> {
  const isAlone = cluster.node === 0;
  return ClusterNodes.open({
    ...world,
    clusterId: cluster.id,
    joins: cluster.join,
    nodeId: session?.id ?? (isAlone ? 1 : cluster.node),
    ownerId: session?.peers[0]!.id,
    listen: isAlone ? undefined : cluster.listen,
    nodes: isAlone ? [] : cluster.peers,
  });
}

function memberOf(nodes: ClusterNodes, { cluster }: ServerConfig): OpenDataOptions['member'] {
  if (cluster.node === 0) return undefined;
  const { nodeId, ids } = nodes;
  const listed = [...new Set([nodeId, ...cluster.peers.map(({ id }) => id)])];
  return {
    nodeId,
    replicas: cluster.replicas,
    // A node that is waiting to be added does not know the members yet.
    members: cluster.join ? [] : listed,
    peers: ids.filter((id) => id !== nodeId),
  };
}

function replicationOf(
  { transport }: ClusterNodes,
  { cluster }: ServerConfig,
): OpenDataOptions['replication'] {
  const { snapshotBytesPerSecond } = cluster;
  return {
    transport,
    snapshotBytesPerSecond,
    timing: timingOf(cluster),
  };
}

function makeServices(
  {
    config,
    data,
    audit: ownAudit,
    owner,
    bugs,
    metrics,
    statements,
    recentLog,
    ...given
  }: NodeDeps,
  cluster: Cluster,
  ends: Pick<Services, 'stopping' | 'stopNow'>,
): NodeServices {
  const { env } = data;
  const { limits } = config;
  const makeId = (): string => cluster.ids.make(randomId(env, 18));
  const { embedded } = given;
  const audit = ownAudit ?? owner!.audit;
  const loginThrottle = owner?.loginThrottle ?? new LoginThrottle(env.clock);
  const perSecond = limits.userRequestsPerSecond;
  const requestLimit =
    perSecond === 0 ? undefined : (owner?.requestLimit ?? new RequestsPerSecond(perSecond));
  embedded?.useIds(makeId);
  const database: OpenDatabase =
    embedded?.database ??
    new OpenDatabase(data, {
      limits,
      tokenLimits: limits,
      makeId,
      makeTransactionId: () => withAvailableToken(makeId(), cluster, data.shardMap),

      onFailure: (error) => failedInBackground(env.log, error, bugs),
      isAllowed: (principal, accessRequest) => isAllowed(principal, accessRequest),
      roles: {
        roles: () => access.snapshot.sqlRoles,
        oidMin: () => access.snapshot.nextUserOid,
        isWithinLimits: (principal, request) => access.isWithinLimits(principal, request),
        catchUp: () => access.catchUp(),
        get fence() {
          return access.fence;
        },
        get tokens() {
          return access.signedTokens;
        },
        change: (...change) => users.changeRoles(...change),
      },
    });
  setMaxListeners(0, database.closing);
  const access =
    embedded?.access ??
    new AuthState({
      loginIdleMs: limits.loginIdleMs,
      staleMs: limits.stalePermissionsMs,
      isSecured: config.certs !== '',
      isCutOff: () => !data.replica.status().leader,
      updateOtherNodes: () => updateUsersOnOtherNodes(cluster),
      env,
      database,
      // Every node writes the revocation to its own audit log. The log of the node that accepted the
      // request is not enough, because that node may be the compromised one.
      onRevoked: ({ who, serial, reason }) =>
        audit.count('CERTIFICATE_REVOKED', { who, serial_number: serial, reason }),
    });
  const rowAudit = new RowAudit({ env, audit, access, catalog: () => database.store.catalog() });
  database.readAudit = rowAudit;
  const hasIssuer = config.oidc.issuer !== '';
  const authenticator = new Authenticator({
    env,
    state: access,
    passwordCost: limits.passwordCost,
    throttle: loginThrottle,
    oidc: hasIssuer
      ? {
          ...config.oidc,
          isSafeUrl,
          recordChange: (details) => audit.record('ACCESS_CHANGED', details),
          askOthers: async (user) =>
            (await fromAllNodes(services, 'newestToken', () => ({ user }))).found.flat(),
        }
      : undefined,
    onLogin: ({ succeeded, ...facts }) => audit.count(succeeded ? 'LOGIN' : 'LOGIN_FAILED', facts),
  });
  const users = new Users(access, env.clock, {
    authenticator,
    hasIssuer,
    passwordCost: limits.passwordCost,
    // Without certificates, no operator could reset the expired password of the last administrator.
    firstPasswordMs: config.certs === '' ? 0 : limits.firstPasswordMs,
  });
  const { isAllowed = access.isAllowed } = given;
  const signedRequests =
    given.certificates &&
    new SignedRequests(database, trustOf(given.certificates, cluster.nodes), env.clock);
  const growth = new Growth(
    { ...given, config, data, cluster, signedRequests, audit },
    embedded !== undefined,
  );
  if (given.testing === undefined) growth.resume();
  const { jobs, stateStore, keyChanges } = openJobs(database, cluster, bugs);
  const backups = new BackupService({
    env,
    folderIdentity: () =>
      given.guard === undefined || cluster.nodes.hasOthers
        ? undefined
        : lastingIdentityOf(config.data),
    openRepository:
      given.openBackups ??
      (config.backup.target === ''
        ? undefined
        : (signal) => openRepository(config.backup, { variables: process.env, signal })),
    cluster,
    database,
    users: access.store,
    onBackup: ({ id, result, created_ms }) =>
      audit.count('BACKUP_COMPLETED', {
        who: `job ${id}`,
        kind: result?.kind === 'full' ? 'full' : 'changes',
        bytes: result?.bytes,
        duration_ms: Math.round(env.clock.nowMs() - created_ms),
      }),
    jobs,
    stateStore,
  });
  if (given.certificates !== undefined) {
    metrics.watchCertificates({
      certificates: given.certificates,
      access,
      clock: env.clock,
      shards: data.shards,
    });
  }
  metrics.watch({ database, data, cluster, startedMs: env.clock.nowMs() });
  metrics.watchShardCalls(given.shards);
  watchProcesses(metrics.registry, data.mirrors, owner);
  const disk = given.diskGauge;
  metrics.watchOperations({
    data,
    cluster,
    disk,
    statements,
    backupStatus: () => backups.status(),
  });
  const auditForwarder =
    ownAudit !== undefined && config.audit.url
      ? new AuditForwarder(ownAudit, env, {
          ...config.audit,
          cluster: config.cluster.id,
          node: config.cluster.node || 1,
          isDurable: config.engine !== 'memory',
        })
      : undefined;
  if (ownAudit !== undefined) metrics.watchAudit(ownAudit, given.incidents, auditForwarder);
  const auditHeads = new AuditHeads({
    env,
    database,
    collectHeads: async () => {
      if (data.replica.status().role !== 'leader') return [];
      const nodes = await briefStatuses(cluster.nodes);
      return nodes.flatMap(({ id, audit: head }) =>
        head === undefined ? [] : [{ node: id, ...head }],
      );
    },
  });
  const sqlParser = new ThreadedSqlParser(2 * database.queries.memory.max);
  const sql =
    embedded?.sql ??
    new SqlEngine(database, {
      node: cluster.nodes.nodeId,
      isServer: true,
      startedMs: given.startedMs,
      connectToPublisher: given.connectToPublisher ?? connectToPostgres,
      onLockWait: statements.recordLockWait,
      parse: (text, sender) => sqlParser.parse(text, sender),
      hasOtherNodes: () => cluster.nodes.hasOthers,
      sharedIds: given.sharedIds,
      clusterUuid: () => cluster.nodes.clusterUuid,
      hasCatalogLeader: () => cluster.leadership.leader !== undefined,
    });
  metrics.watchSessions(sql, statements);
  const live = embedded?.live ?? new LiveQueries(database, limits);
  watchLiveQueries(metrics.registry, live);
  access.onChange((_, hasChanged) => live.invalidate(({ principal }) => hasChanged(principal)));
  const erasures = new ErasureJobs(() => services);
  jobs.register(new PlaintextPurges(() => services), ...erasures.types);
  jobs.onTick(() => erasures.watch());
  database.completesErasures = true;
  const sqlConnections = embedded?.sqlConnections ?? new Map();
  let document: string | undefined;
  const services: NodeServices = {
    config,
    env,
    slots: {
      streams: new Quota(limits.streamsMax),
      liveStreams: new Quota(limits.liveStreamsMax),
    },
    jsonLimits: {
      depthMax: limits.depthMax,
      attributesMax: limits.attributesMax,
      partsMax: Math.max(2 ** 20, Math.floor(limits.bodyBytesMax / 16)),
    },
    database,
    data,
    snapshotLoans: new SnapshotLoans(cluster.nodes, given.shards.server, env),
    cluster,
    growth,
    access,
    authenticator,
    users,
    traffic: new UserTraffic(audit, requestLimit),
    loginThrottle,
    requestLimit,
    sqlParser,
    sql,
    largeRequests: new LargeRequests(env.timers, database.queries.memory.max),
    sqlConnections,
    tenants: openTenants(
      { data, database, metrics, sqlConnections },
      () => services,
      embedded?.diskMeter,
    ),
    live,
    graphql: new LazyGraphql(metrics.registry),
    liveStreams: new Map(),
    keyChanges,
    purges: new NodePurges(() => services),
    replication: new Replication(sql, jobs, stateStore, metrics),
    jobs,
    backups,
    recovery: new MajorityRecovery({ ...given, env, data, signedRequests }),
    signedRequests,
    isAllowed: database.isAllowed,
    audit,
    auditForwarder,
    auditHeads,
    rowAudit,
    certificates: given.certificates,
    metrics,
    metricsHistory: metrics.keepHistory(data, live, ends.stopping),
    statements,
    recentLog,
    logging: given.logging,
    incidents: given.incidents,
    tracer: given.tracer,
    disk,
    ...ends,
    ...bugs,
    openApi: () => (document ??= JSON.stringify(openApiOf(routes, version))),
  };
  return services;
}

function randomId({ random }: Env, bytes: number): string {
  return Buffer.from(random.bytes(bytes)).toString('base64url');
}
