// A server without its HTTP port, which the simulator runs on simulated devices.
export { makeConfig, type ConfigInput } from './config/config.ts';
export { loadPrecompiledParser } from './env/sql-parser-code.ts';
export type { RequestTransport } from './http/transport/request-transport.ts';
export { DatabaseNode } from './node/node.ts';
export type { NodeOptions, TestingHooks } from './node/node-options.ts';
export { writeShardList } from './node/storage/shard-list.ts';
