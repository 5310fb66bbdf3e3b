export { SqlEngine } from './session/engine.ts';
export {
  dropTemporarySchema,
  alterCollection,
  embeddedSql,
  isSchemaChange,
  runJsonStatement,
} from './session/json-statement.ts';
export { mayWrite } from './session/may-write.ts';
export type { SqlRequest } from './session/request-session.ts';
export type { ResultSink, RowSink } from './statement/run-statement.ts';
export { SqlSession } from './session/session.ts';
export { sessionStateOf, type SessionState } from './session/session-state.ts';
export type { ForwardedStatement, SqlSessionOptions } from './session/session-options.ts';
export { temporarySchemasOf } from './session/temporary-objects.ts';
export type { Portal, SessionStatement } from './statement/portal.ts';
export type { SqlRow } from './statement/statement.ts';
export type { AuditedChange } from './system-catalog/scope.ts';
export type { Monitor, SessionSignal } from './system-catalog/monitor.ts';
export {
  firstIdAt,
  idStep,
  type IdRegistry,
  type OpenIds,
} from './system-catalog/transaction-ids.ts';
export { pidsOf } from './session/activity.ts';
export { lockRows } from './system-catalog/tables/pg-locks.ts';
export { mustAcceptConnections } from './system-catalog/databases.ts';
export { Listener } from './notify/listener.ts';
export { WalSender, type ReplicationChannel } from './publisher/wal-sender.ts';
export {
  messagesOf,
  type ConnectToPublisher,
  type CopyData,
  type RemoteConnection,
} from './replication/publisher.ts';
export { subscriptionJobs } from './subscriber/subscriptions.ts';
export { listFollowers, type Follower } from './system-catalog/followers.ts';
export { runShipped } from './session/run-shipped.ts';
export type { ShippedResult, ShippedStatement } from './statement/shipping.ts';

export type { DatabaseCounters } from './system-catalog/database-counters.ts';
export { parseRequest } from './session/json-script.ts';
export { chargeParameters } from './statement/parameter-memory.ts';
export { hasTypeOfShardKey, statementForShardKey } from './ddl/tables/shard-keys.ts';
