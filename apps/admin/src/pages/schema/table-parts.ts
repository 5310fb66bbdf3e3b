import { useQuery } from '@tanstack/react-query';
import type { CollectionBody } from '@themisdb/protocol';
import { clientOf } from '../../server/client.ts';

type Part = Readonly<Record<'schema' | 'relation' | 'kind' | 'name', string>>;
type PartNames = Readonly<Record<'indexes' | 'triggers', readonly string[]>>;

const partsQuery = `
  SELECT schemaname AS schema, tablename AS relation, 'index' AS kind, indexname AS name FROM pg_indexes
  UNION ALL SELECT nspname, relname, 'trigger', tgname
  FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid JOIN pg_namespace n ON n.oid = relnamespace
  ORDER BY name`;

/** Names indexes and triggers as SQL's catalog does. The HTTP API has no triggers, and also lists internal indexes. */
export function useTableParts(
  namespace: string,
  collections: readonly CollectionBody[],
): (collection: CollectionBody) => PartNames {
  const { data } = useQuery({
    queryKey: ['collections', namespace, 'parts'],
    enabled: collections.some(({ sql }) => sql !== undefined),
    queryFn: () => clientOf(namespace).sql<Part>(partsQuery),
  });
  return ({ sql, indexes }) => {
    if (sql === undefined || data === undefined)
      return { indexes: indexes.map((index) => index.sqlName ?? index.name), triggers: [] };
    const own = data.rows.filter(
      ({ schema, relation }) => schema === sql.schema && relation === sql.name,
    );
    const names = (kind: string): string[] =>
      own.filter((part) => part.kind === kind).map(({ name }) => name);
    return { indexes: names('index'), triggers: names('trigger') };
  };
}
