import type { IndexStatistics, InMemoryStatistics } from '@themisdb/storage';

/**
 * Combines the statistics of an index across shards.
 * @param parts The statistics of the shards that have a replica on this node.
 * @param estimate Extrapolates a total over the local shards to all shards.
 */
export function statisticsOver(
  parts: readonly IndexStatistics[],
  estimate: (here: number) => number,
): IndexStatistics {
  const inMemoryParts = parts.flatMap(({ inMemory }) => inMemory ?? []);
  return {
    entries: estimate(parts.reduce((sum, { entries }) => sum + entries, 0)),
    // Entities are spread over the shards by hash, so each shard contains nearly all frequent values. The
    // selectivity on one shard is therefore close to the overall selectivity.
    selectivity: Math.min(...parts.map(({ selectivity }) => selectivity)),
    ...(inMemoryParts.length === 0 ? {} : { inMemory: inMemoryOver(inMemoryParts, estimate) }),
  };
}

function inMemoryOver(
  parts: readonly InMemoryStatistics[],
  estimate: (here: number) => number,
): InMemoryStatistics {
  const sumOf = (name: Exclude<keyof InMemoryStatistics, 'state'>): number =>
    estimate(parts.reduce((sum, part) => sum + part[name], 0));
  return {
    state: parts.every(({ state }) => state === 'ready') ? 'ready' : 'loading',
    entities: sumOf('entities'),
    expected: sumOf('expected'),
    waiting: sumOf('waiting'),
    bytes: sumOf('bytes'),
  };
}
