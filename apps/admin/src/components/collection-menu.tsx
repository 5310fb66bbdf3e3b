import { shownName, type CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Icon } from '../theme/icon.tsx';
import { collectionIcon, useCollections } from '../server/collections.ts';
import { go, pathTo } from '../routing/address.ts';
import { useWords } from '../i18n/language.ts';
import { MenuButton } from './menu-button.tsx';
import { NamespaceMenu } from './namespace-menu.tsx';
import { isTable } from '../lib/tables.ts';

interface CollectionPlaceProps {
  /** The first segment of the page's path. */
  readonly page: string;
  readonly namespace: string;
  readonly collection: string | undefined;
  /** Which collections the page can show. Default: all. */
  readonly fits?: (collection: CollectionBody) => boolean;
}

/** Shows the page's current collection, with a menu for switching to another. */
export function CollectionBreadcrumb({
  page,
  namespace,
  collection,
  fits = () => true,
}: CollectionPlaceProps): ReactElement {
  const table = useWords({ en: 'Table', de: 'Tabelle' });
  const data = (useCollections(namespace).data ?? []).filter(fits);
  const current = data.find(({ name }) => name === collection);
  const label = (current === undefined ? data : [current]).some(isTable) ? table : 'Collection';
  const shown = current === undefined ? collection : shownName(current);
  return (
    <>
      <NamespaceMenu namespace={namespace} onChange={(name) => go(pathTo([page, name]))} />
      {data.length > 0 && (
        <>
          <span className="hide-s">/</span>
          <MenuButton
            label={`${label}: ${shown ?? '–'}`}
            items={data.map((entry) => ({
              label: shownName(entry),
              icon: collectionIcon(entry),
              isChosen: entry.name === collection,
              run: () => go(pathTo([page, namespace, entry.name])),
            }))}
          >
            {current !== undefined && <Icon name={collectionIcon(current)} isSmall />}
            <bdi className="cut">{shown ?? label}</bdi>
          </MenuButton>
        </>
      )}
    </>
  );
}
