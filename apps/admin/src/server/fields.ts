import { useQuery, type UseQueryOptions, type UseQueryResult } from '@tanstack/react-query';
import { clientOf } from './client.ts';
import { fieldsOf, type Field } from './fields-of.ts';

const sampleRows = 500;
const pageRows = 50;
/** The time limit for sampling. With very large documents, the sample is smaller. */
const sampleMs = 500;

export function fieldsQuery(
  namespace: string,
  collection: string,
): UseQueryOptions<readonly Field[]> & { queryKey: readonly unknown[] } {
  return {
    queryKey: ['fields', namespace, collection],
    staleTime: 60_000,
    queryFn: async ({ signal }) => {
      const cursor = clientOf(namespace).query(
        'FOR d IN @@collection LIMIT @count RETURN d',
        { '@collection': collection, count: sampleRows },
        { signal, batchSize: pageRows },
      );
      const started = performance.now();
      const documents: unknown[] = [];
      for await (const page of cursor.pages()) {
        documents.push(...page);
        if (performance.now() - started > sampleMs) break;
      }
      return fieldsOf(documents);
    },
  };
}

export function useFields(namespace: string, collection: string): UseQueryResult<readonly Field[]> {
  return useQuery(fieldsQuery(namespace, collection));
}
