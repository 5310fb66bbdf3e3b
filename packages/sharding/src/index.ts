export * from './shard-map.ts';
export * from './token.ts';
export * from './shard-key.ts';
export * from './home.ts';
