import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { usePlacement } from '../../server/moves.ts';
import { words } from './texts.ts';

export function PolicyTable(): ReactElement | null {
  const { placement: text, state, title } = useWords(words);
  const policies = usePlacement().data?.policies ?? [];
  if (policies.length === 0) return null;
  return (
    <Pane isFlush title={text.title} count={policies.length}>
      <Table
        label={text.title}
        rows={policies}
        keyOf={({ type, name }) => `${type} ${name}`}
        columns={[
          {
            title: text.data,
            cell: ({ type, name }) => (
              <>
                {text.subjects[type]} <b className="m">{name}</b>
              </>
            ),
          },
          { title: text.home, cell: ({ home }) => home ?? '–' },
          { title: text.survives, cell: ({ survive }) => (survive ? text.domains[survive] : '–') },
          {
            title: text.readReplicas,
            cell: ({ read_replicas }) => read_replicas.join(', ') || '–',
          },
          { title: text.only, cell: ({ only }) => only.join(', ') || '–' },
          { title, className: 'hide-s', cell: ({ shards }) => shards.join(', ') },
          {
            title: state,
            cell: ({ is_met, problem }) => (
              <Status state={is_met ? 'fine' : 'attention'}>{problem ?? text.met}</Status>
            ),
          },
        ]}
      />
    </Pane>
  );
}
