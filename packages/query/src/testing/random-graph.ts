import type { Prng } from '@themisdb/base';

export interface RandomEdge {
  readonly _key: string;
  readonly _from: string;
  readonly _to: string;
  readonly km: number;
  readonly type: string;
}

/** A graph small enough to list all its paths; `roads` and `ferries` are its edge collections. */
export interface RandomGraph {
  readonly towns: readonly { readonly _key: string; readonly size: number }[];
  readonly roads: readonly RandomEdge[];
  readonly ferries: readonly RandomEdge[];
}

/** Loops and parallel edges occur; some edges lead to `towns/nowhere`, which does not exist. */
export function randomGraph(prng: Prng): RandomGraph {
  const count = 2 + prng.below(6);
  const towns = Array.from({ length: count }, (_, i) => ({ _key: `t${i}`, size: prng.below(4) }));
  const end = (): string =>
    prng.below(20) === 0 ? 'towns/nowhere' : `towns/t${prng.below(count)}`;
  const edges = (prefix: string, length: number): RandomEdge[] =>
    Array.from({ length }, (_, i) => ({
      _key: `${prefix}${i}`,
      _from: end(),
      _to: end(),
      km: prng.below(5),
      type: prng.pick(['big', 'small']),
    }));
  return { towns, roads: edges('r', prng.below(10)), ferries: edges('f', prng.below(4)) };
}

export type Direction = 'OUTBOUND' | 'INBOUND' | 'ANY';

/** A path as a list of keys. Missing vertices are null. */
export interface NaivePath {
  readonly vertices: readonly string[];
  readonly edges: readonly RandomEdge[];
}

/**
 * Enumerates all paths of at most `max` edges from a vertex by plain recursion. A path that `mayVisit` rejects is not
 * extended.
 */
export function allPaths(
  graph: readonly { readonly edges: readonly RandomEdge[]; readonly direction: Direction }[],
  start: string,
  max: number,
  mayVisit: (path: NaivePath) => boolean,
  mayGoOn: (path: NaivePath) => boolean = () => true,
): NaivePath[] {
  const visit = (path: NaivePath): NaivePath[] => {
    if (!mayVisit(path)) return [];
    if (path.edges.length === max || !mayGoOn(path)) return [path];
    const at = path.vertices.at(-1)!;
    const next = graph.flatMap(({ edges, direction }) =>
      edges.flatMap((edge) => {
        const ends: string[] = [];
        if (direction !== 'INBOUND' && edge._from === at) ends.push(edge._to);
        const isLoop = edge._from === edge._to;
        const back = direction === 'INBOUND' || (direction === 'ANY' && !isLoop);
        if (back && edge._to === at) ends.push(edge._from);
        return ends.map((end) => ({
          vertices: [...path.vertices, end],
          edges: [...path.edges, edge],
        }));
      }),
    );
    return [path, ...next.flatMap(visit)];
  };
  return visit({ vertices: [start], edges: [] });
}
