import type { ReactElement } from 'react';
import type { RangeMove } from '../../server/moves.ts';
import { useTopology, type ShardBody } from '../../server/topology.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { arcPath, chordPath, pointAt, shareOf, spanOf, type TokenRange } from '../../lib/arcs.ts';
import './ring.css';

const words = {
  en: { label: 'Token ring: which shard owns which part' },
  de: { label: 'Token-Ring: welchem Shard welcher Teil gehört' },
};

interface RingProps {
  readonly shards: readonly ShardBody[];
  /**
   * Returns a weight for each shard; a shard with a higher weight is drawn in a stronger colour. By default,
   * the weight is the shard's share of the ring.
   */
  readonly weightOf?: ((shard: ShardBody) => number) | undefined;
  readonly moves: readonly RangeMove[];
  readonly chosen?: string | undefined;
  readonly onChoose: (shard: string) => void;
}

/** A range is labelled with its shard number only if it covers at least this fraction of the ring. */
const numberedShareMin = 0.03;

/**
 * Draws the token ring clockwise from the top. A moving range is an outer arc with a line to its target
 * shard.
 */
export function Ring({
  shards,
  weightOf = ({ ranges }) => shareOf(ranges),
  moves,
  chosen,
  onChoose,
}: RingProps): ReactElement {
  const { label } = useWords(words);
  const format = useFormat();
  const mean = shards.reduce((sum, shard) => sum + weightOf(shard), 0) / shards.length;
  const shadeOf = (shard: ShardBody): number =>
    mean === 0 ? 2 : Math.min(6, Math.round(1 + (2 * weightOf(shard)) / mean));
  return (
    <svg className="ring" viewBox="-150 -150 300 300" role="img" aria-label={label}>
      {[...'048c'].map((digit, quarter) => (
        <text key={digit} className="ringtxt" {...pointAt(quarter / 4, 143)}>
          {digit}
        </text>
      ))}
      {shards.flatMap((shard) =>
        shard.ranges.map((range) => (
          <g key={range.first} className="ring-range" onClick={() => onChoose(shard.shard_id)}>
            <title>{`${shard.shard_id}: ${format.percent(shareOf(shard.ranges))}`}</title>
            <path
              d={arcPath(spanOf(range), 112, 0.003)}
              stroke={`var(--t-palette-ramp-${shadeOf(shard)})`}
              strokeWidth={shard.shard_id === chosen ? 32 : 24}
            />
            {shareOf([range]) >= numberedShareMin && (
              <text className="ringtxt" {...pointAt(middleOf(range), 84)}>
                {shard.shard_id.replace(/^\D+0*/, '')}
              </text>
            )}
          </g>
        )),
      )}
      {moves.map((move) => {
        const owned = shards.find(({ shard_id }) => shard_id === move.to)?.ranges ?? [];
        const [target] = owned.toSorted((a, b) => shareOf([b]) - shareOf([a]));
        return (
          <g key={move.first} className="ring-move">
            <path d={arcPath(spanOf(move), 133)} strokeWidth={4} />
            {target !== undefined && (
              <path
                d={chordPath(middleOf(move), middleOf(target), 74)}
                strokeWidth={1.5}
                strokeDasharray="4 4"
              />
            )}
          </g>
        );
      })}
    </svg>
  );
}

function middleOf(range: TokenRange): number {
  const [start, end] = spanOf(range);
  return (start + end) / 2;
}

/** A shard's name, with a small ring that shows its token ranges. */
export function ShardChip({ id }: { readonly id: string }): ReactElement {
  const ranges = useTopology().data?.shards.find(({ shard_id }) => shard_id === id)?.ranges ?? [];
  return (
    <span className="st shard-chip mono">
      <svg viewBox="-80 -80 160 160" aria-hidden>
        <circle r={60} />
        <path d={ranges.map((range) => arcPath(spanOf(range), 60)).join('')} />
      </svg>
      {id}
    </span>
  );
}
