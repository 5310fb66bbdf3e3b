import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { useReplication } from '../../server/moves.ts';

const en = {
  title: 'Streaming replication',
  kind: 'Kind',
  name: 'Name',
  lag: 'Lag',
  state: 'State',
  roles: {
    primary: 'this cluster is a primary',
    standby: 'this cluster is a read-only standby',
    demoted: 'this cluster is read-only after a switchover',
  },
  kinds: { standby: 'standby', subscription: 'subscription', slot: 'slot' },
  states: {
    copying: 'copying',
    following: 'following',
    stuck: 'stuck',
    inactive: 'inactive',
    lost: 'lost',
  },
};
const de: typeof en = {
  title: 'Streaming-Replikation',
  kind: 'Art',
  name: 'Name',
  lag: 'Rückstand',
  state: 'Zustand',
  roles: {
    primary: 'dies ist der primäre Cluster',
    standby: 'dieser Cluster ist ein schreibgeschützter Standby',
    demoted: 'dieser Cluster ist nach einer Umschaltung schreibgeschützt',
  },
  kinds: { standby: 'Standby', subscription: 'Subskription', slot: 'Slot' },
  states: {
    copying: 'kopiert',
    following: 'folgt',
    stuck: 'blockiert',
    inactive: 'inaktiv',
    lost: 'verloren',
  },
};

/** The standby, the subscriptions and the replication slots, if there are any and the user may see them. */
export function Followers(): ReactElement | null {
  const text = useWords({ en, de });
  const { data } = useReplication();
  if (data === undefined || (data.followers.length === 0 && data.role === 'primary')) return null;
  return (
    <Pane title={text.title} count={data.followers.length} note={text.roles[data.role]} isFlush>
      <Table
        label={text.title}
        rows={data.followers}
        keyOf={({ kind, namespace, name }) => `${kind} ${namespace} ${name}`}
        columns={[
          { title: text.kind, cell: ({ kind }) => text.kinds[kind] },
          {
            title: text.name,
            cell: ({ namespace, name }) =>
              namespace === undefined ? name : `${namespace}/${name}`,
          },
          {
            title: text.lag,
            className: 'r',
            cell: ({ lag_ms }) => lag_ms !== undefined && `${Math.round(lag_ms / 1000)} s`,
          },
          {
            title: text.state,
            className: 'wide',
            cell: ({ state, problem }) => (
              <>
                <span className={state === 'stuck' || state === 'lost' ? 'bad' : undefined}>
                  {text.states[state]}
                </span>
                {problem !== undefined && (
                  <p className="dim wrapped" style={{ whiteSpace: 'normal' }} lang="en">
                    {problem}
                  </p>
                )}
              </>
            ),
          },
        ]}
      />
    </Pane>
  );
}
