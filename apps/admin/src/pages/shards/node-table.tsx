import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import { showToast, showErrorToast } from '../../components/toast.tsx';
import { soleLeaderOf } from '../../server/leaders.ts';
import { sendAdminRequest } from '../../server/signed-requests.ts';
import type { NodeBody, TopologyBody } from '../../server/topology.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

export function NodeTable({ topology }: { readonly topology: TopologyBody }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { nodes, shards } = topology;
  const stateOf = ({ failure, is_reachable }: NodeBody): ReactElement =>
    failure === undefined && is_reachable ? (
      <Status state="fine">{text.up}</Status>
    ) : (
      <Status state="broken">{is_reachable ? text.failed : text.down}</Status>
    );
  const roleOf = ({ id, role }: NodeBody): string => {
    if (role === undefined) return '–';
    const led = shards.filter(({ leader }) => leader === id).length;
    return shards.length === 1 ? text.roles[role] : text.leadsSome(led, shards.length);
  };
  const lead = async (to: number): Promise<void> => {
    if (await sendAdminRequest({ title: text.lead, path: '/api/admin/transfer', json: { to } }))
      showToast(text.leading(to));
  };
  return (
    <Pane isFlush title={text.nodes} count={nodes.length}>
      <Table
        label={text.nodes}
        rows={nodes}
        keyOf={({ id }) => id}
        columns={[
          {
            title: text.node,
            cell: ({ id }) => (
              <>
                <Icon name="node" /> <b className="m">{id}</b>{' '}
                {id === topology.node && <span className="dim">{text.here}</span>}
              </>
            ),
          },
          { title: text.state, cell: stateOf },
          { title: text.role, cell: roleOf },
          {
            title: text.place,
            cell: ({ region, datacenter, rack }) =>
              [region, datacenter, rack].filter(Boolean).join(', ') || '–',
          },
          { title: text.address, cell: ({ url }) => <code>{url ?? '–'}</code> },
          {
            title: text.behind,
            className: 'r',
            cell: ({ lag_ms }) => (lag_ms === undefined ? '–' : format.duration(lag_ms)),
          },
          {
            title: text.version,
            className: 'hide-s',
            cell: ({ version }) => <code>{version ?? '–'}</code>,
          },
          {
            cell: ({ id, role }) =>
              role === 'follower' &&
              soleLeaderOf(topology) !== null && (
                <GuardedButton
                  needs="server:manage"
                  className="btn quiet sm"
                  onClick={() => void lead(id).catch(showErrorToast)}
                >
                  {text.lead}
                </GuardedButton>
              ),
          },
        ]}
      />
    </Pane>
  );
}
