import type { Execution } from '../operator.ts';
import type { GraphTable } from './graph-table.ts';
import { inSlices } from './in-slices.ts';

export interface Components {
  /** The component id of each vertex, which is the lowest vertex number in the component. */
  readonly of: Uint32Array;
  /** The number of vertices in each component, indexed by component id. */
  readonly sizes: Uint32Array;
}

/** Finds weakly connected components, using union-find with path halving. */
export async function connectedComponents(
  { vertexCount, edges }: GraphTable,
  run: Execution,
): Promise<Components> {
  run.memory.charge(vertexCount * 8);
  const parents = new Uint32Array(vertexCount);
  await inSlices(vertexCount, run, (v) => void (parents[v] = v));
  const rootOf = (vertex: number): number => {
    let at = vertex;
    while (parents[at] !== at) {
      parents[at] = parents[parents[at]!]!;
      at = parents[at]!;
    }
    return at;
  };
  await edges.forEach((from, to) => {
    const [a, b] = [rootOf(from), rootOf(to)];
    parents[Math.max(a, b)] = Math.min(a, b);
  });
  const sizes = new Uint32Array(vertexCount);
  await inSlices(vertexCount, run, (v) => {
    parents[v] = rootOf(v);
    sizes[parents[v]!]!++;
  });
  return { of: parents, sizes };
}
