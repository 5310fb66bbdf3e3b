import type { CollectionBody } from '@themisdb/protocol';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { useMemo } from 'react';
import type { Point } from '../../components/graph/graph-canvas.tsx';
import { graphOf, labelOf, type ResultGraph } from '../../components/graph/graph-of.ts';
import { flatten } from './flatten.ts';
import { sample, type Hit, type VectorIndex } from './queries.ts';

interface VectorMap {
  readonly response: UseQueryResult<readonly Readonly<Record<string, unknown>>[]>;
  /** The sampled documents and the hits, with an edge from the query document to each hit. */
  readonly graph: ResultGraph;
  readonly places: ReadonlyMap<string, Point>;
}

/** Plots documents in two dimensions, with similar ones close together. */
export function useMap(
  collection: CollectionBody,
  index: VectorIndex,
  { near, hits }: { readonly near: string | undefined; readonly hits: readonly Hit[] },
): VectorMap {
  const { field, metric } = index;
  const response = useQuery({
    queryKey: ['vectors', collection.namespace, collection.name, field],
    staleTime: 600_000,
    queryFn: () => sample(collection, index),
  });
  const map = useMemo(() => {
    const documents = new Map(
      [...(response.data ?? []), ...hits.map(({ d }) => d)].flatMap((document) =>
        isVector(document[field]) ? [[String(document['_id']), document] as const] : [],
      ),
    );
    const points = flatten(
      [...documents.values()].map((document) => document[field] as readonly number[]),
      { isByAngle: metric === 'cosine' },
    );
    const edges = hits
      .filter(({ d }) => near !== undefined && documents.has(near) && d['_id'] !== near)
      .map(({ d }) => ({ _from: near, _to: d['_id'] }));
    const { vertices, edges: drawn } = graphOf([...documents.values(), ...edges]);
    const all = new Map(vertices);
    for (const [id, document] of documents) {
      if (!all.has(id)) all.set(id, { id, label: labelOf(document) });
    }
    return {
      graph: { vertices: all, edges: drawn },
      places: new Map([...documents.keys()].map((id, at) => [id, points[at]!])),
    };
  }, [response.data, hits, near, field, metric]);
  return { response, ...map };
}

function isVector(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0 && typeof value[0] === 'number';
}
