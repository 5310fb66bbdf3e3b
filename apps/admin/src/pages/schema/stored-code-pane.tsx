import { useQuery } from '@tanstack/react-query';
import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { clientOf } from '../../server/client.ts';

const words = {
  en: { title: 'Functions, triggers and types', name: 'Name', definition: 'Definition' },
  de: { title: 'Funktionen, Trigger und Typen', name: 'Name', definition: 'Definition' },
};

const objectsQuery = `
  SELECT oid::regprocedure::text, CASE prokind WHEN 'a' THEN 'AGGREGATE RETURNS ' || pg_get_function_result(oid) ELSE pg_get_functiondef(oid) END
  FROM pg_proc WHERE pronamespace <> 'pg_catalog'::regnamespace
  UNION ALL SELECT format('%s: %I', tgrelid::regclass, tgname), pg_get_triggerdef(oid, true) FROM pg_trigger
  UNION ALL SELECT oid::regtype::text, concat_ws(' ', 'DOMAIN AS', format_type(typbasetype, typtypmod), 'DEFAULT ' || typdefault,
    CASE WHEN typnotnull THEN 'NOT NULL' END, (SELECT string_agg(pg_get_constraintdef(c.oid, true), ' ') FROM pg_constraint c WHERE contypid = t.oid))
  FROM pg_type t WHERE typtype = 'd'
UNION ALL SELECT enumtypid::regtype::text, format('ENUM (%s)', string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder)) FROM pg_enum GROUP BY enumtypid
  UNION ALL SELECT c.oid::regclass::text, format('TYPE AS (%s)', string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum))
  FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE relkind = 'c' AND NOT attisdropped GROUP BY c.oid
  ORDER BY 1`;

/** Shows the functions, triggers, domains and other types of a namespace, if it has any. */
export function StoredCodePane({ namespace }: { readonly namespace: string }): ReactElement | null {
  const text = useWords(words);
  const { data: rows = [] } = useQuery({
    queryKey: ['collections', namespace, 'stored code'],
    queryFn: async () =>
      (
        await clientOf(namespace).sql<readonly [string, string]>(objectsQuery, [], {
          rowMode: 'array',
        })
      ).rows,
  });
  if (rows.length === 0) return null;
  return (
    <Pane isFlush title={text.title}>
      <Table
        label={text.title}
        rows={rows}
        keyOf={([name]) => name}
        columns={[
          { title: text.name, cell: ([name]) => <bdi className="mono m">{name}</bdi> },
          {
            title: text.definition,
            cell: ([, definition]) => <div className="sql-definition">{definition}</div>,
          },
        ]}
      />
    </Pane>
  );
}
