import type { CommandLine } from '../harness/options.ts';
import type { SharedWorkload, Workload } from '../harness/workload.ts';
import { clientRouting } from './cluster/client-routing.ts';
import { failover } from './cluster/failover.ts';
import { followers } from './cluster/followers.ts';
import { subscriptionCost } from './cluster/subscription-cost.ts';
import { forwarding } from './cluster/forwarding.ts';
import {
  fastReplicaMove,
  merge,
  replicaMove,
  slowReplicaMove,
  split,
} from './cluster/rebalancing.ts';
import { replicatedWrite } from './cluster/replicated-write.ts';
import { serviceLevels } from './cluster/service-levels.ts';
import { shardScans } from './cluster/shard-scans.ts';
import { writeProfile } from './cluster/write-profile.ts';
import { channelCost } from './components/channel.ts';
import { raft } from './components/raft.ts';
import { requestCost } from './cost/request-cost.ts';
import { scaleOut, shardCost, sqlCost } from './cost/under-load.ts';
import { durableWrite } from './documents/durable-write.ts';
import { bulkImport } from './documents/import.ts';
import { joinByKey } from './documents/join.ts';
import { lookup } from './documents/lookup.ts';
import { pointRead } from './documents/point-read.ts';
import { scan } from './documents/scan.ts';
import { spill } from './documents/spill.ts';
import { embedded } from './embedded/embedded.ts';
import { geo } from './models/geo.ts';
import { recall } from './models/recall.ts';
import { relevance } from './models/relevance.ts';
import { hybridSearch } from './models/hybrid-search.ts';
import { textSearch } from './models/text-search.ts';
import { timeSeries } from './models/time-series.ts';
import { traversal } from './models/traversal.ts';
import { largeTextIndex, largeVectorIndex } from './models/large-indexes.ts';
import { seriesQueries } from './models/series-queries.ts';
import { longVectors, vectorSearch } from './models/vector-search.ts';
import { backup } from './operations/backup.ts';
import { growth } from './operations/growth.ts';
import { idle } from './operations/idle.ts';
import { shardMemory } from './operations/shard-memory.ts';
import { memory } from './operations/memory.ts';
import { restart } from './operations/restart.ts';
import { protectionCost } from './security/protection-cost.ts';
import { securityCost } from './security/cost.ts';
import { securityDrills } from './security/drills.ts';
import { hostilePerson } from './security/hostile-person.ts';
import { hotRows } from './sql/hot-rows.ts';
import { pgbenchRates, triggerCost } from './sql/pgbench.ts';
import { clusterSql } from './sql/cluster/cluster-sql.ts';
import { django, optuna, orm, queue, selectOnly, sysbench, tpcc } from './sql/transactions.ts';
import { processes } from './sql/processes.ts';
import { youngServer } from './sql/young-server.ts';
import { givingWay } from './sql/giving-way.ts';
import { onlineRewrite } from './sql/online-rewrite.ts';
import { policy } from './sql/policy.ts';
import { bookings } from './sql/bookings.ts';
import { sqlAndAql } from './sql/sql-and-aql.ts';
import { dashboards } from './sql/dashboards.ts';
import { selections } from './sql/selections.ts';
import { tpch, tpchLarge } from './sql/tpch.ts';
import { bulk } from './sql/bulk.ts';
import { wholeTable } from './sql/whole-table.ts';
import { manyRows } from './sql/many-rows/many-rows.ts';
import { sortedRuns } from './sql/sorted-runs.ts';
import { large } from './operations/large.ts';
import { live } from './cluster/live.ts';
import { apiCost } from './cost/api-cost.ts';
import { clientFrames } from './cost/client-frames.ts';
import { testSuite } from './sql/test-suite.ts';
import { applicationStatements } from './sql/applications/applications.ts';

export const workloads: ReadonlyMap<string, Workload | SharedWorkload> = new Map(
  [
    pointRead,
    durableWrite,
    bulkImport,
    scan,
    lookup,
    joinByKey,
    spill,
    followers,
    subscriptionCost,
    applicationStatements,
    pgbenchRates,
    tpcc,
    sysbench,
    orm,
    queue,
    django,
    optuna,
    youngServer,
    selectOnly,
    givingWay,
    onlineRewrite,
    processes,
    triggerCost,
    policy,
    bookings,
    hotRows,
    bulk,
    wholeTable,
    manyRows,
    sortedRuns,
    sqlAndAql,
    tpch,
    tpchLarge,
    dashboards,
    selections,
    testSuite,
    embedded,
    geo,
    recall,
    relevance,
    textSearch,
    hybridSearch,
    timeSeries,
    traversal,
    seriesQueries,
    vectorSearch,
    longVectors,
    largeTextIndex,
    largeVectorIndex,
    clientRouting,
    failover,
    forwarding,
    merge,
    split,
    replicaMove,
    fastReplicaMove,
    slowReplicaMove,
    serviceLevels,
    replicatedWrite,
    shardScans,
    writeProfile,
    live,
    apiCost,
    clientFrames,
    requestCost,
    clusterSql,
    scaleOut,
    shardCost,
    sqlCost,
    backup,
    growth,
    idle,
    shardMemory,
    large,
    memory,
    restart,
    securityCost,
    protectionCost,
    securityDrills,
    hostilePerson,
    channelCost,
    raft,
  ].map((workload) => [workload.name, workload]),
);

/** What `npm run bench` runs without names. It needs no other program, and must end within five minutes. */
export const shortRun: CommandLine = {
  names: ['point-read', 'durable-write', 'import', 'scan', 'lookup', 'join'],
  rows: 100_000,
  seconds: 2,
};
