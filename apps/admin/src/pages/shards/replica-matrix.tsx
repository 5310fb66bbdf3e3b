import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { Pane } from '../../components/pane.tsx';
import { shareOf } from '../../lib/arcs.ts';
import { ShardChip } from '../../components/ring/ring.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import type { TopologyBody } from '../../server/topology.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { replicasByShard, isServing, type Replica } from './replicas.ts';
import { words } from './texts.ts';

interface ReplicaMatrixProps {
  readonly topology: TopologyBody;
  readonly chosen: string | undefined;
  readonly rates: ReadonlyMap<string, number>;
}

/** A matrix of replicas by shard and node. */
export function ReplicaMatrix({ topology, chosen, rates }: ReplicaMatrixProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const rows = replicasByShard(topology).map((row, at) => ({ ...row, ...topology.shards[at]! }));
  type Row = (typeof rows)[number];
  const health = ({ leader, copies }: Row): ReactElement => {
    const all = copies.filter(({ state }) => state !== 'none').length;
    const serving = copies.filter(isServing).length;
    if (leader === null) return <Status state="broken">{text.leaderless}</Status>;
    return (
      <Status state={serving === all ? 'fine' : 'attention'}>{text.serving(serving, all)}</Status>
    );
  };
  return (
    <Pane isFlush title={text.copies} note={text.copiesWhy}>
      <Table
        label={text.copies}
        rows={rows}
        keyOf={({ id }) => id}
        chosen={chosen}
        columns={[
          {
            title: text.shard,
            cell: ({ id }) => (
              <Link className="plain-link" href={pathTo(['shards', id])}>
                <ShardChip id={id} />
              </Link>
            ),
          },
          ...topology.nodes.map(({ id }, at) => ({
            title: `${text.node} ${id}`,
            className: 'c',
            cell: ({ copies }: Row) => <CopyCell copy={copies[at]!} />,
          })),
          {
            title: text.share,
            className: 'r',
            cell: ({ ranges }) => format.percent(shareOf(ranges)),
          },
          {
            title: text.logRate,
            className: 'r',
            cell: ({ id }) => (rates.has(id) ? `${format.number(rates.get(id)!)}/s` : '–'),
          },
          { title: text.state, className: 'r pinned', cell: health },
        ]}
      />
    </Pane>
  );
}

function CopyCell({ copy: { state, behind } }: { readonly copy: Replica }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  switch (state) {
    case 'leads':
      return (
        <span className="rep L">
          <Icon name="star" isSmall />
          {text.holds}
        </span>
      );
    case 'none':
      return <span className="dim">·</span>;
    case 'gone':
      return <span className="rep W">{text.gone}</span>;
    case 'joining':
      return <span className="rep N">{text.joining}</span>;
    case 'follows':
      return (
        <span className="rep">
          {behind === 0 ? text.same : text.entries(format.number(behind))}
        </span>
      );
  }
}
