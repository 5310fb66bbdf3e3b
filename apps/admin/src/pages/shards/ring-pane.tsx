import { useState, type ReactElement } from 'react';
import { Facts } from '../../components/facts.tsx';
import { Pane } from '../../components/pane.tsx';
import { rangeText } from '../../lib/arcs.ts';
import { Ring } from '../../components/ring/ring.tsx';
import { Segments } from '../../components/segments.tsx';
import { useBalance } from '../../server/moves.ts';
import type { ShardBody } from '../../server/topology.ts';
import { go, pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

interface RingPaneProps {
  readonly shards: readonly ShardBody[];
  readonly chosen: ShardBody | undefined;
  readonly rates: ReadonlyMap<string, number>;
}

export function RingPane({ shards, chosen, rates }: RingPaneProps): ReactElement {
  const text = useWords(words);
  const [measure, setMeasure] = useState<'share' | 'load'>('share');
  const moves = useBalance().data?.ranges ?? [];
  const [move] = moves;
  return (
    <Pane
      title={text.ring}
      actions={
        <Segments
          label={text.stronger}
          value={measure}
          onChange={setMeasure}
          options={[
            ['share', text.share],
            ['load', text.load],
          ]}
        />
      }
    >
      <div className="stack">
        <Ring
          shards={shards}
          moves={moves}
          chosen={chosen?.shard_id}
          weightOf={measure === 'load' ? ({ shard_id }) => rates.get(shard_id) ?? 0 : undefined}
          onChoose={(id) => go(pathTo(['shards', id]), { replace: true })}
        />
        <p className="dim">
          {move === undefined ? (
            text.ringWhy
          ) : (
            <>
              {text.moving(move.from, move.to)} <Link href={pathTo(['moves'])}>{text.follow}</Link>
            </>
          )}
        </p>
        {chosen !== undefined && (
          <Facts
            facts={[[chosen.shard_id, chosen.ranges.map(rangeText).join(', ') || text.noRanges]]}
          />
        )}
      </div>
    </Pane>
  );
}
