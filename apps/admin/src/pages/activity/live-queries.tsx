import { useQuery } from '@tanstack/react-query';
import type { LiveQueriesBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { unlessDenied } from '../../server/api.ts';
import { clientOf } from '../../server/client.ts';
import { useNamespaces } from '../../server/namespaces.ts';
import { quietHeader } from '../../server/requests.ts';

const en = {
  title: 'Live queries',
  note: 'the costliest first',
  query: 'Query',
  namespace: 'Namespace',
  user: 'User',
  subscriptions: 'Subscriptions',
  runs: 'Runs',
  total: 'Total time',
  memory: 'Memory',
};
const de: typeof en = {
  title: 'Live-Abfragen',
  note: 'die teuersten zuerst',
  query: 'Abfrage',
  namespace: 'Namensraum',
  user: 'Benutzer',
  subscriptions: 'Abonnements',
  runs: 'Ausführungen',
  total: 'Gesamtzeit',
  memory: 'Speicher',
};

/** The live queries of all nodes, if there are any and the user may see them. */
export function LiveQueries(): ReactElement | null {
  const text = useWords({ en, de });
  const format = useFormat();
  const namespaces = useNamespaces() ?? [];
  const { data = [] } = useQuery({
    queryKey: ['live', namespaces],
    queryFn: async () => {
      const options = { headers: { [quietHeader]: '1' } };
      const bodies = await Promise.all(
        namespaces.map((each) =>
          clientOf(each).request<LiveQueriesBody>('GET', '/api/admin/live', options),
        ),
      );
      return bodies.flatMap(({ queries }) => queries).sort((a, b) => b.total_ms - a.total_ms);
    },
    refetchInterval: unlessDenied(2_000),
  });
  if (data.length === 0) return null;
  return (
    <Pane title={text.title} count={data.length} note={text.note} isFlush>
      <Table
        label={text.title}
        rows={data}
        keyOf={(row) => String(data.indexOf(row))}
        columns={[
          {
            title: text.query,
            className: 'wide mono',
            cell: ({ query }) => <span title={query}>{query}</span>,
          },
          { title: text.namespace, cell: ({ namespace }) => namespace },
          { title: text.user, cell: ({ user }) => user },
          {
            title: text.subscriptions,
            className: 'r',
            cell: ({ subscriptions }) => format.number(subscriptions),
          },
          { title: text.runs, className: 'r', cell: ({ runs }) => format.number(runs) },
          { title: text.total, className: 'r', cell: ({ total_ms }) => format.duration(total_ms) },
          {
            title: text.memory,
            className: 'r',
            cell: ({ memory_bytes }) => format.bytes(memory_bytes),
          },
        ]}
      />
    </Pane>
  );
}
