import type { CollectionBody } from '@themisdb/protocol';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { isRecord } from '../../lib/columns.ts';
import type { Point } from '../../components/graph/graph-canvas.tsx';
import { graphOf, type ResultGraph } from '../../components/graph/graph-of.ts';
import { placeOf } from '../../components/graph/places.ts';
import { useFields } from '../../server/fields.ts';
import { edgesOf, places, strongestEdges, vertices, weightOf, type PathStep } from './queries.ts';

interface Part {
  readonly edges: readonly unknown[];
  readonly documents: readonly unknown[];
}

export interface ShownGraph {
  readonly isLoading: boolean;
  readonly error: unknown;
  readonly retry: () => unknown;
  readonly graph: ResultGraph;
  readonly edges: readonly unknown[];
  /** Vertex locations. Undefined if most vertices have no location. */
  readonly places: ReadonlyMap<string, Point> | undefined;
  readonly dots: readonly Point[] | undefined;
  /** The edge attribute that was used as the weight. */
  readonly weight: string | undefined;
  /** Adds the edges of a vertex. */
  readonly expand: (id: string) => Promise<void>;
}

/** Loads the heaviest edges of a collection, plus the edges of expanded vertices and of a found path. */
export function useGraph(
  collection: CollectionBody,
  { max, path }: { readonly max: number; readonly path: readonly PathStep[] | undefined },
): ShownGraph {
  const { namespace, name } = collection;
  const fields = useFields(namespace, name);
  const weight = fields.data === undefined ? undefined : weightOf(collection, fields.data);
  const [added, setAdded] = useState<readonly Part[]>([]);
  const first = useQuery({
    queryKey: ['graph', namespace, name, max, weight],
    enabled: !fields.isPending,
    staleTime: 60_000,
    queryFn: async () => withVertices(namespace, await strongestEdges(collection, weight, max)),
  });
  const parts = useMemo((): readonly Part[] => {
    const steps = (path ?? []).filter(({ e }) => e !== null);
    return [
      ...(first.data === undefined ? [] : [first.data]),
      ...added,
      { edges: steps.map(({ e }) => e), documents: (path ?? []).map(({ v }) => v) },
    ];
  }, [first.data, added, path]);
  const shown = useMemo(() => {
    const edges = parts.flatMap((part) => part.edges);
    const documents = parts.flatMap((part) => part.documents).filter(isRecord);
    const graph = graphOf([...edges, ...documents]);
    return { edges, graph, places: placesOf(graph, documents) };
  }, [parts]);
  const [anyId = ''] = shown.graph.vertices.keys();
  const kind = anyId.slice(0, anyId.indexOf('/'));
  const dots = useQuery({
    queryKey: ['places', namespace, kind],
    enabled: shown.places !== undefined,
    staleTime: 600_000,
    queryFn: async () =>
      (await places(namespace, kind)).map(placeOf).filter((point) => point !== undefined),
  });
  return {
    ...shown,
    isLoading: first.isPending && fields.error === null,
    error: fields.error ?? first.error,
    retry: () => (fields.error === null ? first.refetch() : fields.refetch()),
    dots: dots.data,
    weight,
    async expand(id) {
      const more = await withVertices(namespace, await edgesOf(collection, weight, id));
      setAdded((before) => [...before, more]);
    },
  };
}

/** Loads a vertex with its edges and neighbours. */
export async function graphAround(
  collection: CollectionBody,
  weight: string | undefined,
  id: string,
): Promise<ResultGraph> {
  const { edges, documents } = await withVertices(
    collection.namespace,
    await edgesOf(collection, weight, id),
  );
  return graphOf([...edges, ...documents]);
}

async function withVertices(namespace: string, edges: readonly unknown[]): Promise<Part> {
  const ids = [...graphOf(edges).vertices.keys()];
  return { edges, documents: await vertices(namespace, ids) };
}

function placesOf(
  { vertices: all }: ResultGraph,
  documents: readonly Record<string, unknown>[],
): ReadonlyMap<string, Point> | undefined {
  const found = new Map<string, Point>();
  for (const document of documents) {
    const place = placeOf(document);
    if (place !== undefined) found.set(String(document['_id']), place);
  }
  return found.size > 0 && found.size >= 0.8 * all.size ? found : undefined;
}
