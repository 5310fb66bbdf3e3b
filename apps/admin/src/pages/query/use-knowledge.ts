import { useQueries } from '@tanstack/react-query';
import { useEffect } from 'react';
import { functions } from 'virtual:aql-functions';
import { fieldsQuery } from '../../server/fields.ts';
import { useCollections } from '../../server/collections.ts';
import { knowledge } from './editor/knowledge.ts';
import { sourcesOf } from './editor/sources.ts';

/**
 * Supplies completion with the collections, and with the attributes of the collections that the query
 * uses.
 */
export function useKnowledge(namespace: string, text: string): void {
  const { data: collections } = useCollections(namespace);
  const names = collections?.map(({ name }) => name) ?? [];
  const used = [...new Set(sourcesOf(text).values())].filter((name) => names.includes(name));
  const fields = useQueries({ queries: used.map((name) => fieldsQuery(namespace, name)) });
  const attributes = new Map(
    used.map((name, i) => {
      const declared = collections!.find((each) => each.name === name)!.columns ?? [];
      return [
        name,
        [...new Set([...declared, ...(fields[i]?.data ?? [])].map((field) => field.name))],
      ];
    }),
  );
  const sqlNames = new Map(
    collections?.flatMap(({ name, sql }) =>
      sql ? [[name, sql.schema === 'public' ? [sql.name] : [sql.schema, sql.name]] as const] : [],
    ),
  );
  useEffect(() => {
    knowledge.current = { collections: names, attributes, functions, sqlNames };
  });
}
