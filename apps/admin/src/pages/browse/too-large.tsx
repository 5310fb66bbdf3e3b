import type { Entity } from '@themisdb/client';
import type { ReactElement } from 'react';
import { stringifyJson } from '@themisdb/client';
import { download } from '../../lib/download.ts';
import { preview } from '../../lib/preview.ts';
import { contentOf } from './edit.ts';
import { useBrowseWords } from './texts.ts';

interface TooLargeProps {
  readonly document: Entity;
  readonly size: string;
}

export function TooLarge({ document, size }: TooLargeProps): ReactElement {
  const text = useBrowseWords();
  const save = (): void => {
    const file = new Blob([stringifyJson(document)], { type: 'application/json' });
    download(file, `${document._key}.json`);
  };
  return (
    <section className="sect">
      <p>{text.tooLarge(size)}</p>
      <button className="btn sm" onClick={save}>
        {text.download}
      </button>
      <div className="rec">
        {Object.entries(contentOf(document))
          .slice(0, 200)
          .map(([name, value]) => (
            <div key={name} className="rec-row">
              <bdi className="dim cut">{name}</bdi>
              <bdi className="wrapped">{preview(value, 100)}</bdi>
              <span />
            </div>
          ))}
      </div>
    </section>
  );
}
