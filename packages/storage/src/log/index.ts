// The log of a shard, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { BuildPositions } from './build-positions.ts';
export { PartCollector } from './entries.ts';
export { holdState } from './held-state.ts';
