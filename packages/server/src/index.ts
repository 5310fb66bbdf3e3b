export {
  AuditCheck,
  entryOf,
  matchesFilter,
  type AuditFilter,
  type AuditHead,
} from '@themisdb/auth';
export { makePassword } from '@themisdb/auth';
export { parseYaml } from './config/yaml.ts';
export { loadConfig, makeConfig, type ConfigInput, type LoadedConfig } from './config/config.ts';
export {
  configKeys,
  configNames,
  flagOf,
  variableOf,
  type ConfigKey,
  type ConfigName,
} from './config/keys.ts';
export { memoryBytesMin, planMemory } from './config/memory.ts';
export type { ServerConfig, ServerLimits, ServerQueryLimits } from './config/server-config.ts';
export { open, type EmbeddedDatabase, type OpenOptions } from './embedded/index.ts';
export { restoreInto, type RestoreIntoOptions } from './node/storage/restore.ts';
export type {
  AqlText,
  ChangesOptions,
  Collection,
  Database,
  DatabaseTransaction,
  EntityOperations,
  PatchOptions,
  QueryResult,
  TransactOptions,
  VersionOptions,
} from '@themisdb/database';
export { bugExitCode } from './node/bug-exit.ts';
export { openApiOf } from './http/routes/admin/openapi.ts';
export { routes } from './http/routes/index.ts';
export type { Route } from './http/routing/route.ts';
export { awaitFileCallsOrKill } from './env/hung-file-system.ts';
export { startServer, type RunningServer, type StartOptions, type StopOptions } from './server.ts';
export { formatTimestamp, timestampOfMs } from '@themisdb/storage';
export { discoveredAddress } from './config/discovery.ts';
export { isRouter } from './config/cluster.ts';
export { makeNodeEnv } from './env/index.ts';
export { connectToPostgres } from './postgres/remote-connection.ts';
export { messagesOf, type RemoteConnection } from '@themisdb/sql-session';
