import {
  shownName,
  totalBytes,
  type CollectionSize,
  type NodeSize,
  type SizesBody,
} from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useResponse } from '../../server/api.ts';
import { Page } from '../../shell/page.tsx';
import { useCollections } from '../../server/collections.ts';

const shownMax = 200;

const words = {
  en: {
    title: 'Sizes',
    takes: (one: string, all: string) =>
      one === all
        ? `The data takes ${one}.`
        : `The data takes ${one}, and ${all} with all replicas.`,
    estimates:
      'Bytes are estimates of the storage engine. History is the old versions that are kept for time travel.',
    nodes: 'Nodes',
    node: 'Node',
    replicas: 'Replicas',
    processes: (count: number) => `${count} session processes`,
    data: 'Data',
    log: 'Log',
    disk: 'Disk',
    free: (free: string, total: string) => `${free} of ${total} free`,
    memory: 'Memory',
    cpu: 'CPU',
    collections: 'Tables and collections',
    collection: 'Table or collection',
    largest: `the ${shownMax} largest`,
    none: 'None.',
    rows: 'Rows',
    history: 'History',
    indexes: 'Indexes',
    index: 'Index',
    total: 'Total',
    shards: 'Shards',
    shard: 'Shard',
  },
  de: {
    title: 'Größen',
    takes: (one: string, all: string) =>
      one === all
        ? `Die Daten belegen ${one}.`
        : `Die Daten belegen ${one}, mit allen Replikaten ${all}.`,
    estimates:
      'Die Bytes sind Schätzungen der Speicher-Engine. Verlauf sind die alten Versionen für Zeitreisen.',
    nodes: 'Knoten',
    node: 'Knoten',
    replicas: 'Replikate',
    processes: (count: number) => `${count} Sitzungsprozesse`,
    data: 'Daten',
    log: 'Log',
    disk: 'Datenträger',
    free: (free: string, total: string) => `${free} von ${total} frei`,
    memory: 'Speicher',
    cpu: 'CPU',
    collections: 'Tabellen und Collections',
    collection: 'Tabelle oder Collection',
    largest: `die ${shownMax} größten`,
    none: 'Keine.',
    rows: 'Zeilen',
    history: 'Verlauf',
    indexes: 'Indizes',
    index: 'Index',
    total: 'Gesamt',
    shards: 'Shards',
    shard: 'Shard',
  },
};

export function SizesPage(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const sizes = useResponse<SizesBody>('/api/admin/sizes', { everyMs: 10_000 });
  return (
    <Page title={text.title}>
      <Loaded query={sizes}>
        {({ collections, shards, nodes, unreachable, unmeasured }) => (
          <>
            <MissingNodes nodes={unreachable} shards={unmeasured} />
            <Headline
              sentence={text.takes(
                format.bytes(shards.reduce((sum, { bytes }) => sum + bytes, 0)),
                format.bytes(nodes.reduce((sum, { data_bytes }) => sum + data_bytes, 0)),
              )}
              detail={text.estimates}
            />
            <Nodes nodes={nodes} />
            <Collections collections={collections} />
            <Pane title={text.shards} count={shards.length} isFlush>
              <Table
                label={text.shards}
                rows={shards}
                keyOf={({ shard_id }) => shard_id}
                columns={[
                  { title: text.shard, cell: ({ shard_id }) => shard_id },
                  { title: text.rows, className: 'r', cell: ({ rows }) => format.number(rows) },
                  { title: text.total, className: 'r', cell: ({ bytes }) => format.bytes(bytes) },
                ]}
              />
            </Pane>
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** Returns a function that makes a column of byte sizes. */
function useBytesColumn(): <Row>(title: string, bytesOf: (row: Row) => number) => Column<Row> {
  const format = useFormat();
  return (title, bytesOf) => ({ title, className: 'r', cell: (row) => format.bytes(bytesOf(row)) });
}

function Nodes({ nodes }: Pick<SizesBody, 'nodes'>): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const bytes = useBytesColumn();
  const columns: Column<NodeSize>[] = [
    {
      title: text.node,
      cell: ({ id, processes }) => (processes ? `${id} (${text.processes(processes)})` : id),
    },
    {
      title: text.disk,
      cell: ({ disk }) =>
        disk === undefined ? (
          '–'
        ) : (
          <div className="row">
            <span className="meter">
              <i style={{ width: `${100 - (100 * disk.free_bytes) / disk.total_bytes}%` }} />
            </span>
            {text.free(format.bytes(disk.free_bytes), format.bytes(disk.total_bytes))}
          </div>
        ),
    },
    { title: text.replicas, className: 'r', cell: ({ replicas }) => replicas },
    bytes(text.data, ({ data_bytes }) => data_bytes),
    bytes(text.log, ({ log_bytes }) => log_bytes),
    bytes(text.memory, ({ memory_bytes }) => memory_bytes),
    {
      title: text.cpu,
      className: 'r',
      cell: ({ cpu }) => (cpu === undefined ? '–' : format.percent(cpu / 100)),
    },
  ];
  return (
    <Pane title={text.nodes} count={nodes.length} isFlush>
      <Table label={text.nodes} rows={nodes} columns={columns} keyOf={({ id }) => id} />
    </Pane>
  );
}

function Collections({ collections }: Pick<SizesBody, 'collections'>): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const bytes = useBytesColumn();
  const indexes = collections
    .flatMap((of) => of.indexes.map((index) => ({ ...index, of })))
    .sort((a, b) => b.bytes + b.memory_bytes - a.bytes - a.memory_bytes);
  const noteFor = ({ length }: readonly unknown[]): string | undefined =>
    length > shownMax ? text.largest : undefined;
  return (
    <>
      <Pane title={text.collections} count={collections.length} note={noteFor(collections)} isFlush>
        <Table<CollectionSize>
          label={text.collections}
          rows={collections.slice(0, shownMax)}
          keyOf={pathOf}
          empty={text.none}
          columns={[
            { title: text.collection, cell: linkTo },
            { title: text.rows, className: 'r', cell: ({ rows }) => format.number(rows) },
            bytes(text.data, ({ data_bytes }) => data_bytes),
            bytes(text.history, ({ history_bytes }) => history_bytes),
            bytes(text.indexes, (size) => totalBytes(size) - size.data_bytes - size.history_bytes),
            bytes(text.total, totalBytes),
          ]}
        />
      </Pane>
      <Pane title={text.indexes} count={indexes.length} note={noteFor(indexes)} isFlush>
        <Table<(typeof indexes)[number]>
          label={text.indexes}
          rows={indexes.slice(0, shownMax)}
          keyOf={({ of, name }) => `${pathOf(of)}/${name}`}
          empty={text.none}
          columns={[
            { title: text.collection, cell: ({ of }) => linkTo(of) },
            { title: text.index, cell: ({ of, name }) => <Name of={of} index={name} /> },
            bytes(text.disk, (index) => index.bytes),
            bytes(text.memory, ({ memory_bytes }) => memory_bytes),
          ]}
        />
      </Pane>
    </>
  );
}

function pathOf({ namespace, name }: CollectionSize): string {
  return `${namespace}/${name}`;
}

function linkTo(size: CollectionSize): ReactElement {
  return (
    <Link href={pathTo(['schema', size.namespace, size.name])}>
      {size.namespace}/<Name of={size} />
    </Link>
  );
}

/** The name of a collection or of one of its indexes, as SQL has declared it. */
function Name({ of, index }: { readonly of: CollectionSize; readonly index?: string }): string {
  const collection = useCollections(of.namespace).data?.find(({ name }) => name === of.name);
  if (index !== undefined)
    return collection?.indexes.find(({ name }) => name === index)?.sqlName ?? index;
  return collection === undefined ? of.name : shownName(collection);
}
