import { shownName, type CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { CollectionCount } from '../../components/collection-count.tsx';
import { Icon } from '../../theme/icon.tsx';
import { collectionIcon } from '../../server/collections.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';
import { useListTitle } from '../../i18n/list-title.ts';

export function CollectionList({
  collections,
}: {
  readonly collections: readonly CollectionBody[];
}): ReactElement {
  const text = useWords(words);
  const title = useListTitle(collections);
  return (
    <section className="pane choose">
      <h2 className="lead">{title}</h2>
      <p className="dim">{text.chooseWhy}</p>
      <ul className="plain">
        {collections.map((collection) => (
          <li key={collection.name}>
            <Icon name={collectionIcon(collection)} />
            <Link
              className="grow cut"
              href={pathTo(['browse', collection.namespace, collection.name])}
            >
              <bdi>{shownName(collection)}</bdi>
            </Link>
            <span>
              <CollectionCount collection={collection} />
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}
