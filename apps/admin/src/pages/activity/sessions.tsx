import type { SessionBody, SessionsBody } from '@themisdb/protocol';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactElement } from 'react';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { factsOf } from '../../i18n/errors.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { unlessDenied } from '../../server/api.ts';
import { clientOf } from '../../server/client.ts';
import { useNamespaces } from '../../server/namespaces.ts';
import { quietHeader } from '../../server/requests.ts';

const en = {
  title: 'SQL sessions',
  note: 'of all nodes, blockers first',
  session: 'Session',
  node: 'Node',
  client: 'Client',
  state: 'State',
  transaction: 'Transaction',
  statement: 'Last statement',
  blocks: 'blocks others',
  waitsFor: 'waits for',
  cancel: 'Cancel statement',
  terminate: 'Terminate',
  loss: 'The transaction of the session is rolled back, and its connection is closed.',
  instruction: 'Type the number of the session',
  keep: 'Keep',
  states: {
    active: 'active',
    idle: 'idle',
    'idle in transaction': 'idle in transaction',
    'idle in transaction (aborted)': 'transaction failed',
  },
};
const de: typeof en = {
  title: 'SQL-Sitzungen',
  note: 'aller Knoten, blockierende zuerst',
  session: 'Sitzung',
  node: 'Knoten',
  client: 'Client',
  state: 'Zustand',
  transaction: 'Transaktion',
  statement: 'Letzte Anweisung',
  blocks: 'blockiert andere',
  waitsFor: 'wartet auf',
  cancel: 'Anweisung abbrechen',
  terminate: 'Beenden',
  loss: 'Die Transaktion der Sitzung wird zurückgerollt und ihre Verbindung geschlossen.',
  instruction: 'Nummer der Sitzung eingeben',
  keep: 'Behalten',
  states: {
    active: 'aktiv',
    idle: 'untätig',
    'idle in transaction': 'untätig in Transaktion',
    'idle in transaction (aborted)': 'Transaktion gescheitert',
  },
};

const shownMax = 200;

/** The connections of PostgreSQL clients, if there are any. The list of queries beside it reports errors. */
export function Sessions(): ReactElement | null {
  const text = useWords({ en, de });
  const format = useFormat();
  const [ending, setEnding] = useState<SessionBody>();
  const [namespace] = useNamespaces() ?? [];
  const { data, refetch } = useQuery({
    queryKey: ['sessions', namespace],
    enabled: namespace !== undefined,
    queryFn: () =>
      clientOf(namespace!).request<SessionsBody>('GET', '/api/admin/sessions', {
        headers: { [quietHeader]: '1' },
      }),
    refetchInterval: unlessDenied(2_000),
  });
  if (data === undefined) return null;
  const { sessions, unreachable } = data;
  const blockers = new Set(sessions.flatMap(({ blocked_by }) => blocked_by));
  const signal = async (session: SessionBody, action: 'cancel' | 'terminate'): Promise<void> => {
    await clientOf(session.namespace).request(
      'POST',
      `/api/admin/sessions/${session.pid}/${action}`,
    );
    setEnding(undefined);
    await refetch();
  };
  const cancel = (session: SessionBody): void =>
    void signal(session, 'cancel').catch((error: unknown) => showToast(factsOf(error).message));
  return (
    <>
      <MissingNodes nodes={unreachable} />
      {sessions.length > 0 && (
        <Pane title={text.title} count={sessions.length} note={text.note} isFlush>
          <Table
            label={text.title}
            rows={sessions.slice(0, shownMax)}
            keyOf={({ pid }) => pid}
            columns={[
              { title: text.session, cell: ({ pid }) => pid },
              { title: text.node, className: 'r hide-s', cell: ({ node }) => node },
              {
                title: text.client,
                className: 'hide-s',
                cell: (row) => (
                  <>
                    {row.user}@{row.namespace} <span className="dim">{row.application}</span>
                  </>
                ),
              },
              {
                title: text.state,
                cell: ({ pid, state, blocked_by }) => (
                  <>
                    {blocked_by.length === 0
                      ? text.states[state]
                      : `${text.waitsFor} ${blocked_by.join(', ')}`}{' '}
                    {blockers.has(pid) && <span className="tag warn">{text.blocks}</span>}
                  </>
                ),
              },
              {
                title: text.transaction,
                className: 'r',
                cell: ({ transaction_ms: ms }) => ms !== undefined && format.duration(ms),
              },
              {
                title: text.statement,
                className: 'wide',
                cell: ({ query }) => (
                  <span className="mono" title={query}>
                    {query}
                  </span>
                ),
              },
              {
                cell: (row) => (
                  <>
                    {row.state === 'active' && (
                      <button className="btn sm" onClick={() => cancel(row)}>
                        {text.cancel}
                      </button>
                    )}{' '}
                    <button className="btn sm danger" onClick={() => setEnding(row)}>
                      {text.terminate}
                    </button>
                  </>
                ),
              },
            ]}
          />
        </Pane>
      )}
      {ending !== undefined && (
        <DangerDialog
          title={`${text.terminate} ${ending.pid}`}
          loss={text.loss}
          name={String(ending.pid)}
          instruction={text.instruction}
          keep={text.keep}
          onClose={() => setEnding(undefined)}
          onConfirm={() => signal(ending, 'terminate')}
        />
      )}
    </>
  );
}
