export * from './serial-history.ts';
export * from './shard-group.ts';
export * from './test-store.ts';
export * from './near-index.ts';
export * from './failing-engine.ts';
export { Participant } from '../participant/participant.ts';
export * from './one-shard.ts';
export { openTestEngine } from './test-engine.ts';
