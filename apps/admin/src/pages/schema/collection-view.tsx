import { shownName, type CollectionBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { Icon } from '../../theme/icon.tsx';
import { collectionIcon, isWritable } from '../../server/collections.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { AccessPanes } from './access-panes.tsx';
import { Columns } from './columns-pane.tsx';
import { DangerZone } from './danger-zone.tsx';
import { Encryption } from './encryption.tsx';
import { FieldsPane } from './fields-pane.tsx';
import { IndexesPane } from './indexes-pane.tsx';
import { SqlTable } from './sql-table.tsx';
import { Validation } from './validation.tsx';
import { words } from './texts.ts';
import { isTable } from '../../lib/tables.ts';
import { RelationsPane } from './relations-pane.tsx';
import { useTableParts } from './table-parts.ts';

const tabs = ['overview', 'validation', 'encryption'] as const;

export function CollectionView({
  collection,
}: {
  readonly collection: CollectionBody;
}): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { parts, query } = useAddress();
  const tab = tabs.find((known) => known === query.get('tab')) ?? 'overview';
  const setTab = (next: typeof tab): void => go(pathTo(parts, { tab: next }), { replace: true });
  /** An unsaved validation rule inferred from the sampled fields. */
  const [proposal, setProposal] = useState<object>();
  const { namespace, name, type, count, schema, shardKey, placement, partitioning } = collection;
  const { indexes } = useTableParts(namespace, [collection])(collection);
  // A view stores no rows of its own that could be validated or encrypted.
  const shownTabs = isWritable(collection) ? tabs : tabs.slice(0, 1);
  const holds = type === 'edge' ? text.edges : isTable(collection) ? text.rows : text.documents;
  return (
    <>
      <div className="hd">
        <div className="grow row">
          <h2 className="lead cut">
            <bdi>{shownName(collection)}</bdi>
          </h2>
          <span className="tag">
            <Icon name={collectionIcon(collection)} />
            {isWritable(collection) ? holds : collection.sql!.kind}
          </span>
          {placement !== undefined && shardKey === undefined && (
            <span className="tag">{text.placements[placement.type](placement.shard)}</span>
          )}
          {shardKey !== undefined && (
            <span className="tag">
              {text.shardKey}: <bdi>{shardKey}</bdi>
            </span>
          )}
        </div>
        <div>
          <h3>{holds[0]!.toUpperCase() + holds.slice(1)}</h3>
          <div className="num">{collection.sql?.kind === 'view' ? '–' : format.number(count)}</div>
        </div>
        <div>
          <h3>{text.indexes}</h3>
          <div className="num">{indexes.length}</div>
        </div>
      </div>
      <div className="tabs">
        {shownTabs.map((entry) => (
          <button
            key={entry}
            aria-current={tab === entry ? 'true' : undefined}
            onClick={() => setTab(entry)}
          >
            {entry === 'overview' && isTable(collection) ? text.definition : text[entry]}
            {entry === 'validation' && schema !== undefined && (
              <span className="tag">{schema.level ?? 'strict'}</span>
            )}
          </button>
        ))}
      </div>
      {tab === 'overview' && (
        <>
          {collection.sql !== undefined && collection.columns !== undefined ? (
            <SqlTable collection={collection} />
          ) : (
            <>
              <IndexesPane collection={collection} />
              {collection.columns !== undefined && <Columns collection={collection} />}
            </>
          )}
          {partitioning !== undefined && (
            <Pane isFlush title={text.partitions} count={partitioning.partitions.length}>
              <Table
                label={text.partitions}
                rows={partitioning.partitions}
                keyOf={String}
                columns={[{ title: partitioning.by, className: 'm', cell: String }]}
              />
            </Pane>
          )}
          <AccessPanes collection={collection} />
          {(collection.sql === undefined || collection.columns === undefined) && (
            <FieldsPane
              collection={collection}
              onRule={(rule) => {
                setProposal(rule);
                setTab('validation');
              }}
            />
          )}
          <RelationsPane namespace={namespace} around={name} />
          <DangerZone collection={collection} />
        </>
      )}
      {tab === 'encryption' && <Encryption collection={collection} />}
      {tab === 'validation' && <Validation collection={collection} proposal={proposal} />}
    </>
  );
}
