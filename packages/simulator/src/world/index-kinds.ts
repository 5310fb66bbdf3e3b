import { indexKinds as realKinds, MemoryVectors, vectorIndex } from '@themisdb/models';
import type { IndexKind } from '@themisdb/storage';

/**
 * Artificial costs that favour HNSW. With the real costs, the tiny simulated collections would never use
 * the graph.
 */
const graphCosts = { graphMin: 8, comparedPerWidth: 0.01 };

export const indexKinds: readonly IndexKind[] = realKinds.map((kind): IndexKind =>
  kind === vectorIndex ? { ...kind, open: (index) => new MemoryVectors(index, graphCosts) } : kind,
);
