import { shownName, type CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { CollectionCount } from '../../components/collection-count.tsx';
import { Pane } from '../../components/pane.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { useListTitle } from '../../i18n/list-title.ts';
import { isTable } from '../../lib/tables.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { collectionIcon } from '../../server/collections.ts';
import { Icon } from '../../theme/icon.tsx';
import { useTableParts } from './table-parts.ts';
import { words } from './texts.ts';

interface TablesPaneProps {
  readonly namespace: string;
  readonly collections: readonly CollectionBody[];
}

/** Lists the tables and collections with their policies, triggers and indexes. */
export function TablesPane({ namespace, collections }: TablesPaneProps): ReactElement {
  const text = useWords(words);
  const title = useListTitle(collections);
  const partsOf = useTableParts(namespace, collections);
  const columns: Column<CollectionBody>[] = [
    {
      title: text.name,
      className: 'nw',
      cell: (each) => (
        <>
          <Icon name={collectionIcon(each)} isSmall />{' '}
          <Link href={pathTo(['schema', namespace, each.name])}>
            <bdi>{shownName(each)}</bdi>
          </Link>
        </>
      ),
    },
    {
      title: collections.every(isTable) ? text.rowCount : text.entries,
      className: 'r',
      cell: (each) => <CollectionCount collection={each} />,
    },
    { title: text.policyNames, cell: (each) => <Policies collection={each} /> },
    { title: text.triggers, cell: (each) => <Names names={partsOf(each).triggers} /> },
    { title: text.indexes, cell: (each) => <Names names={partsOf(each).indexes} /> },
  ];
  if (collections.some(({ schema }) => schema !== undefined))
    columns.push({
      title: text.validation,
      cell: ({ schema }) => (schema === undefined ? '–' : (schema.level ?? 'strict')),
    });
  return (
    <Pane isFlush title={title} count={collections.length}>
      <Table label={title} rows={collections} keyOf={({ name }) => name} columns={columns} />
    </Pane>
  );
}

function Names({ names }: { readonly names: readonly string[] }): ReactElement {
  return <bdi className="dim">{names.join(', ') || '–'}</bdi>;
}

/** Points out policies without row-level security, and row-level security without policies. */
function Policies({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const text = useWords(words);
  const { policies = [], hasRowSecurity = false } = collection.access ?? {};
  if (hasRowSecurity && policies.length === 0) return <span className="tag">{text.deniesAll}</span>;
  return (
    <>
      <Names names={policies.map(({ name }) => name)} />{' '}
      {!hasRowSecurity && policies.length > 0 && (
        <span className="tag warn">
          <Icon name="warning" /> {text.notEnforced}
        </span>
      )}
    </>
  );
}
