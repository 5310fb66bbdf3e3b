// A server without its HTTP port, which the simulator runs on simulated devices.
export { makeConfig, type ConfigInput } from './config/config.ts';
export { loadPrecompiledParser } from './env/sql-parser-code.ts';
export type { RequestTransport } from './http/transport/request-transport.ts';
export { DatabaseNode, type NodeOptions } from './node/node.ts';
export { embedded, openData, type OpenDataOptions } from './node/storage/open.ts';
export { writeShardList } from './node/storage/shard-list.ts';
