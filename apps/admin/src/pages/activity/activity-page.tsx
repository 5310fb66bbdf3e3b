import type { RunningQueryBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { AqlText } from '../../components/aql-text.tsx';
import { factsOf } from '../../i18n/errors.ts';
import { Empty, Failure, Loading } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';
import { stopQuery, useRunningQueries } from '../../server/running-queries.ts';
import { pathTo } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { Followers } from './followers.tsx';
import { Sessions } from './sessions.tsx';
import { Jobs } from './jobs.tsx';
import { LiveQueries } from './live-queries.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';

const words = {
  en: {
    title: 'Activity',
    actions: 'Actions',
    running: 'Running queries',
    none: 'No queries are running',
    noneWhy: 'Long-running queries appear here, where you can stop them.',
    query: 'Query',
    namespace: 'Namespace',
    node: 'Node',
    since: 'Duration',
    rows: 'Rows',
    memory: 'Memory',
    writes: 'writes',
    waitsFor: 'waits for session',
    stop: 'Stop',
    stopping: 'stopping',
    stopped: 'The query was stopped',
    row: 'row',
    open: 'open in Query',
  },
  de: {
    title: 'Aktivität',
    actions: 'Aktionen',
    running: 'Laufende Abfragen',
    none: 'Gerade läuft keine Abfrage',
    noneWhy: 'Länger laufende Abfragen erscheinen hier und lassen sich abbrechen.',
    query: 'Abfrage',
    namespace: 'Namespace',
    node: 'Knoten',
    since: 'Seit',
    rows: 'Zeilen',
    memory: 'Speicher',
    writes: 'schreibt',
    waitsFor: 'wartet auf Sitzung',
    stop: 'Anhalten',
    stopping: 'hält an',
    stopped: 'Die Abfrage wurde angehalten',
    row: 'Zeile',
    open: 'als Abfrage öffnen',
  },
};

export function ActivityPage(): ReactElement {
  const text = useWords(words);
  const { data: found, error, refetch } = useRunningQueries();
  // After a failed refresh, the previous list says nothing about the present.
  const data = error === null ? found?.queries : undefined;
  const [chosen, setChosen] = useState(0);
  const count = data?.length ?? 0;
  const stop = async (query: RunningQueryBody | undefined): Promise<void> => {
    if (query === undefined) return;
    try {
      await stopQuery(query);
      showToast(text.stopped);
    } catch (reason) {
      showToast(factsOf(reason).message);
    }
  };
  useKeys({
    j: () => setChosen((at) => Math.min(count - 1, at + 1)),
    k: () => setChosen((at) => Math.max(0, at - 1)),
    x: () => void stop(data?.[chosen]),
  });
  return (
    <Page
      title={text.title}
      keys={[
        ['J K', text.row],
        ['X', text.stop],
      ]}
    >
      <Sessions />
      {data !== undefined && <MissingNodes nodes={found!.unreachable} />}
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data !== undefined && count === 0 && <Empty title={text.none} why={text.noneWhy} />}
      {data !== undefined && count > 0 && (
        <section className="pane flush">
          <div className="ph">
            <h2>{text.running}</h2>
            <span className="tag">{count}</span>
          </div>
          <div className="tw" tabIndex={0} role="region" aria-label={text.running}>
            <table>
              <thead>
                <tr>
                  <th>{text.query}</th>
                  <th>{text.namespace}</th>
                  <th className="r">{text.node}</th>
                  <th className="r">{text.since}</th>
                  <th className="r">{text.rows}</th>
                  <th className="r">{text.memory}</th>
                  <th>
                    <span className="sr">{text.actions}</span>
                  </th>
                </tr>
              </thead>
              <tbody>
                {data.map((query, i) => (
                  <QueryRow
                    key={`${query.namespace}/${query.id}`}
                    query={query}
                    isChosen={i === chosen}
                    onStop={() => void stop(query)}
                  />
                ))}
              </tbody>
            </table>
          </div>
        </section>
      )}
      <LiveQueries />
      <Jobs />
      <Followers />
    </Page>
  );
}

interface QueryRowProps {
  readonly query: RunningQueryBody;
  readonly isChosen: boolean;
  readonly onStop: () => void;
}

function QueryRow({ query, isChosen, onStop }: QueryRowProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { namespace, runtime_ms, rows, memory_bytes, modifies, state, progress } = query;
  return (
    <tr className={isChosen ? 'chosen' : ''}>
      <td className="wide">
        <Link
          title={text.open}
          className="plain-link"
          href={pathTo(['query'], { text: query.query, namespace })}
        >
          <AqlText text={query.query} />
        </Link>{' '}
        {modifies && <span className="tag warn">{text.writes}</span>}{' '}
        {query.blocked_by !== undefined && (
          <span className="tag warn">
            {text.waitsFor} {query.blocked_by.join(', ')}
          </span>
        )}
      </td>
      <td>{namespace}</td>
      <td className="r">{query.node}</td>
      <td className="r">{format.duration(runtime_ms)}</td>
      <td className="r">{progress ?? format.number(rows)}</td>
      <td className="r">{format.bytes(memory_bytes)}</td>
      <td className="r">
        {state === 'killed' ? (
          <span className="dim">{text.stopping}</span>
        ) : (
          <button className="btn sm danger" onClick={onStop}>
            {text.stop}
          </button>
        )}
      </td>
    </tr>
  );
}
