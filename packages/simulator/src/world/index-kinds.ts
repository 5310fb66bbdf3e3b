import { indexKinds as realKinds, MemoryVectors, vectorIndex } from '@themisdb/models';
import type { IndexKind } from '@themisdb/storage';

/**
 * Artificial costs that favour HNSW. With the real costs, the tiny simulated collections would never use
 * the graph.
 */
const graphCosts = { graphMin: 8, comparedPerWidth: 0.01 };

/** With these limits, the simulated indexes seal and merge segments. */
export const segmentLimits = { memoryEntities: 12, builtEntities: 192 } as const;

export const indexKinds: readonly IndexKind[] = realKinds.map((kind): IndexKind =>
  kind === vectorIndex
    ? {
        ...kind,
        segments: { ...kind.segments!, create: (index) => new MemoryVectors(index, graphCosts) },
      }
    : kind,
);
