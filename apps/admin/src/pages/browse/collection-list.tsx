import type { CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { collectionIcon } from '../../server/collections.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

export function CollectionList({
  collections,
}: {
  readonly collections: readonly CollectionBody[];
}): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  return (
    <section className="pane choose">
      <h2 className="lead">{text.choose}</h2>
      <p className="dim">{text.chooseWhy}</p>
      <ul className="plain">
        {collections.map((collection) => (
          <li key={collection.name}>
            <Icon name={collectionIcon(collection)} />
            <Link
              className="grow cut"
              href={pathTo(['browse', collection.namespace, collection.name])}
            >
              <bdi>{collection.name}</bdi>
            </Link>
            <span>{format.number(collection.count)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
