import { indexKinds as realKinds, MemoryVectors, vectorIndex } from '@themisdb/models';
import type { IndexKind } from '@themisdb/storage';

/** Simulated collections are tiny, so that the real costs would never lead to an HNSW graph. */
const graphCosts = { graphMin: 8, comparedPerWidth: 0.01 };

export const indexKinds: readonly IndexKind[] = realKinds.map((kind): IndexKind =>
  kind === vectorIndex ? { ...kind, open: (index) => new MemoryVectors(index, graphCosts) } : kind,
);
