import type { TagValue } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { EquivalentRequest } from '../../components/equivalent-request.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { labelOf } from './charts.ts';
import { toggle } from './chosen.ts';
import type { SeriesHead } from './queries.ts';
import type { Chosen } from './query-text.ts';
import { words } from './texts.ts';

const valuesMax = 30;
const latestMax = 50;

interface SeriesSideProps {
  readonly series: readonly SeriesHead[];
  readonly tags: ReadonlyMap<string, readonly TagValue[]>;
  readonly chosen: Chosen;
  readonly onChosen: (chosen: Chosen) => void;
  readonly namespace: string;
  /** The query that produced the chart, if any. */
  readonly asked: string | undefined;
}

/** Shows the tag filters and the latest value of each series. */
export function SeriesSide(props: SeriesSideProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { series, tags, chosen, onChosen, namespace, asked } = props;
  const seen = series.filter((each) =>
    Object.entries(chosen).every(([tag, values]) => values.includes(each.tags[tag]!)),
  );
  return (
    <aside className="drawer" aria-label={text.tags}>
      <div className="scroll" tabIndex={0} role="region" aria-label={text.tags}>
        {tags.size > 0 && (
          <section className="sect">
            <h2>{text.tags}</h2>
            <p className="cap">{text.any}</p>
            {[...tags].map(([tag, values]) => (
              <fieldset key={tag} className="tag-values">
                <legend>
                  <bdi>{tag}</bdi>
                </legend>
                {values.slice(0, valuesMax).map((value) => (
                  <button
                    key={String(value)}
                    className="btn sm"
                    aria-pressed={chosen[tag]?.includes(value) ?? false}
                    onClick={() => onChosen(toggle(chosen, tag, value))}
                  >
                    <bdi className="cut">{String(value)}</bdi>
                  </button>
                ))}
              </fieldset>
            ))}
          </section>
        )}
        <section className="sect">
          <h2>{text.latest}</h2>
          <ul className="plain latest">
            {seen.slice(0, latestMax).map((each) => (
              <li key={labelOf(each.tags)}>
                <bdi className="grow cut">{labelOf(each.tags)}</bdi>
                <span className="nr m">
                  {format.exact(Number((each.values.at(-1) ?? 0).toPrecision(12)))}
                </span>
              </li>
            ))}
          </ul>
        </section>
        {asked !== undefined && (
          <section className="sect">
            <EquivalentRequest text={asked} namespace={namespace} typed={{}} />
          </section>
        )}
      </div>
    </aside>
  );
}
