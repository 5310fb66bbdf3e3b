import { isRecord } from '../../lib/columns.ts';

export interface GraphEdge {
  readonly from: string;
  readonly to: string;
  /** The edge's first numeric attribute, such as flights per year, or 1 if it has none. */
  readonly weight: number;
}

export interface GraphVertex {
  /** The document ID, such as `airports/ATL`. */
  readonly id: string;
  /** The display name, taken from the document if the result includes it. */
  readonly label: string;
}

/** The edges in a result and the documents they join. */
export interface ResultGraph {
  readonly vertices: ReadonlyMap<string, GraphVertex>;
  readonly edges: readonly GraphEdge[];
}

/**
 * The maximum depth at which to look for edges in a result. It is enough to find an edge that is a row
 * itself, an attribute of a row such as `{ v, e }`, or part of a path.
 */
const depthMax = 4;
export const labelNames = [
  'iata',
  'name',
  'title',
  'label',
  'full_name',
  'display_name',
  'username',
  'email',
  'text',
  '_key',
];

/**
 * Collects the distinct edges of a result, whether they are rows, nested next to vertices, or part of
 * paths.
 */
export function graphOf(rows: readonly unknown[]): ResultGraph {
  const vertices = new Map<string, GraphVertex>();
  const edges = new Map<string, GraphEdge>();
  const labels = new Map<string, string>();
  const see = (value: unknown, depth: number): void => {
    if (depth > depthMax) return;
    if (Array.isArray(value)) {
      for (const item of value) see(item, depth + 1);
    } else if (isRecord(value)) {
      const { _from: from, _to: to, _id: id } = value;
      if (typeof from === 'string' && typeof to === 'string') {
        const key = typeof id === 'string' ? id : `${from} ${to}`;
        edges.set(key, { from, to, weight: weightOf(value) });
      } else if (typeof id === 'string') labels.set(id, labelOf(value));
      else for (const member of Object.values(value)) see(member, depth + 1);
    }
  };
  see(rows, 0);
  for (const { from, to } of edges.values()) {
    for (const id of [from, to]) {
      vertices.set(id, { id, label: labels.get(id) ?? id.slice(id.indexOf('/') + 1) });
    }
  }
  return { vertices, edges: [...edges.values()] };
}

function weightOf(edge: Readonly<Record<string, unknown>>): number {
  const found = Object.entries(edge).find(
    ([name, value]) => !name.startsWith('_') && typeof value === 'number' && value > 0,
  );
  return found === undefined ? 1 : (found[1] as number);
}

export function labelOf(document: Readonly<Record<string, unknown>>): string {
  const name = labelNames.find(
    (each) => typeof document[each] === 'string' && document[each] !== '',
  );
  return String(document[name ?? '_id']).slice(0, 80);
}

export interface Neighbour {
  readonly id: string;
  readonly weight: number;
}

/** Returns the vertices at one end of a vertex's edges, heaviest edge first. */
export function neighboursOf(
  { edges }: ResultGraph,
  id: string,
  end: 'from' | 'to' = 'to',
): readonly Neighbour[] {
  return edges
    .filter((edge) => edge[end === 'to' ? 'from' : 'to'] === id)
    .map((edge) => ({ id: edge[end], weight: edge.weight }))
    .sort((a, b) => b.weight - a.weight);
}

/** Returns the vertices with their degrees, highest first. */
export function byEdges({
  vertices,
  edges,
}: ResultGraph): readonly (GraphVertex & { readonly count: number })[] {
  const counts = new Map<string, number>();
  for (const { from, to } of edges) {
    for (const id of [from, to]) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  return [...vertices.values()]
    .map((vertex) => ({ ...vertex, count: counts.get(vertex.id) ?? 0 }))
    .sort((a, b) => b.count - a.count);
}
