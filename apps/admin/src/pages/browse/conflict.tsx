import { stringifyJson } from '@themisdb/client';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { useFormat } from '../../i18n/format.ts';
import { writtenAt } from './edit.ts';
import { differences, excerpt, isSame, merged, type Content, type Versions } from './merge.ts';
import { useBrowseWords } from './texts.ts';

interface ConflictProps extends Omit<Versions, 'mine'> {
  /** What the form shows now. Undefined while that is not valid. */
  readonly mine: Content | undefined;
  /** The revision of the other version. */
  readonly rev: string;
  /** Replaces the other version. */
  readonly onSave: (content: Content) => void;
  readonly onTake: () => void;
}

/** Shows the differences between two concurrent edits of a row or document, and lets the user keep either or both. */
export function Conflict({ base, mine, theirs, rev, onSave, onTake }: ConflictProps): ReactElement {
  const text = useBrowseWords();
  const format = useFormat();
  const found = mine === undefined ? [] : differences({ base, mine, theirs });
  const contested = found
    .filter((each) => !isSame(each.base, each.mine) && !isSame(each.base, each.theirs))
    .map(({ path }) => path.join('.'));
  return (
    <section className="sect conflict" role="alert">
      <h2>
        <Icon name="warning" className="warn" /> {text.conflict(format.ago(writtenAt(rev)))}
      </h2>
      <p className="dim wrapped">
        {text.conflictWhy} {contested.length > 0 && text.contested(contested.join(', '))}
      </p>
      <table>
        <thead>
          <tr>
            <th>{text.field}</th>
            <th>{text.mine}</th>
            <th>{text.theirs}</th>
          </tr>
        </thead>
        <tbody>
          {found.map((entry) => (
            <tr key={JSON.stringify(entry.path)}>
              <td>
                <bdi>{entry.path.join('.')}</bdi>
              </td>
              <Version value={entry.mine} other={entry.theirs} base={entry.base} />
              <Version value={entry.theirs} other={entry.mine} base={entry.base} />
            </tr>
          ))}
        </tbody>
      </table>
      <div className="row wrap">
        <button
          className="btn sm main-act"
          disabled={mine === undefined}
          onClick={() => onSave(merged({ base, mine, theirs }) as Content)}
        >
          {text.keepBoth}
        </button>
        <button className="btn sm" disabled={mine === undefined} onClick={() => onSave(mine!)}>
          {text.keepMine}
        </button>
        <button className="btn sm" onClick={onTake}>
          {text.takeTheirs}
        </button>
      </div>
    </section>
  );
}

/** The part that differs is marked on each side that has changed the value. */
function Version({
  value,
  other,
  base,
}: Readonly<Record<'value' | 'other' | 'base', unknown>>): ReactElement {
  const areTexts = typeof value === 'string' && typeof other === 'string';
  const textOf = (each: unknown): string =>
    each === undefined ? '–' : areTexts ? (each as string) : stringifyJson(each);
  const [before, changed, after] = excerpt(textOf(value), textOf(other));
  return (
    <td>
      <bdi>
        {before}
        {isSame(value, base) ? changed : <mark>{changed}</mark>}
        {after}
      </bdi>
    </td>
  );
}
