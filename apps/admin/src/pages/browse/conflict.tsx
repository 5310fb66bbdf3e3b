import type { Entity } from '@themisdb/client';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { preview } from '../../lib/preview.ts';
import { useFormat } from '../../i18n/format.ts';
import { differences, writtenAt } from './edit.ts';
import { useBrowseWords } from './texts.ts';

interface ConflictProps {
  readonly mine: Readonly<Record<string, unknown>>;
  readonly theirs: Entity;
  readonly onKeep: () => void;
  readonly onTake: () => void;
}

/** Shows the differences between two concurrent edits of a document and lets the user choose one. */
export function Conflict({ mine, theirs, onKeep, onTake }: ConflictProps): ReactElement {
  const text = useBrowseWords();
  const format = useFormat();
  const shown = (value: unknown): string => (value === undefined ? '–' : preview(value, 60));
  return (
    <section className="sect conflict" role="alert">
      <h2>
        <Icon name="warning" className="warn" /> {text.conflict(format.ago(writtenAt(theirs._rev)))}
      </h2>
      <p className="dim">{text.conflictWhy}</p>
      <table>
        <thead>
          <tr>
            <th>{text.field}</th>
            <th>{text.mine}</th>
            <th>{text.theirs}</th>
          </tr>
        </thead>
        <tbody>
          {differences(mine, theirs).map((entry) => (
            <tr key={entry.name}>
              <td>
                <bdi>{entry.name}</bdi>
              </td>
              <td>
                <bdi>{shown(entry.mine)}</bdi>
              </td>
              <td>
                <bdi>{shown(entry.theirs)}</bdi>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <div className="row wrap">
        <button className="btn sm" onClick={onKeep}>
          {text.keepMine}
        </button>
        <button className="btn sm" onClick={onTake}>
          {text.takeTheirs}
        </button>
      </div>
    </section>
  );
}
