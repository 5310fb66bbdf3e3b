import type { ReactElement } from 'react';
import { useFormat } from '../../i18n/format.ts';
import type { Hit, VectorIndex } from './queries.ts';

interface HitsProps {
  readonly hits: readonly Hit[];
  readonly metric: VectorIndex['metric'];
  readonly labelOf: (document: Hit['d']) => string;
  readonly onChoose: (id: string) => void;
}

/**
 * Lists the neighbours, nearest first. The nearer a neighbour is, the longer its bar. Clicking a neighbour
 * searches for that document's own neighbours.
 */
export function Hits({ hits, metric, labelOf, onChoose }: HitsProps): ReactElement {
  const format = useFormat();
  const scores = hits.map(({ score }) => score);
  const [best, worst] = [Math.max(...scores), Math.min(...scores)];
  const share = (score: number): number => {
    if (metric === 'cosine') return Math.max(0, score);
    const nearness = best === worst ? 1 : (score - worst) / (best - worst);
    return metric === 'l2' ? 1 - nearness : nearness;
  };
  return (
    <ul className="hits">
      {hits.map(({ score, d }) => (
        <li key={String(d['_id'])}>
          <button className="graph-bar" onClick={() => onChoose(String(d['_id']))}>
            <bdi className="wrapped">{labelOf(d)}</bdi>
            <span className="meter">
              <i style={{ width: `${100 * share(score)}%` }} />
            </span>
            <span className="r">{format.number(score, 2)}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}
