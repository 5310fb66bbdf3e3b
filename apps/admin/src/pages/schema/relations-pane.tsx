import { useMemo, type ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { useWords } from '../../i18n/language.ts';
import { columnPairs, shownType, sqlColumnName } from '../../lib/tables.ts';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useCollections } from '../../server/collections.ts';
import { Icon } from '../../theme/icon.tsx';
import {
  boxWidth,
  diagramOf,
  lineHeight,
  relationsOf,
  type Box,
  type Relation,
} from './diagram.ts';
import { words } from './texts.ts';
import { shownName } from '@themisdb/protocol';

/** A diagram of a whole namespace with more foreign keys is unreadable, and slow to lay out. */
const relationsMax = 120;

interface RelationsPaneProps {
  readonly namespace: string;
  /** Shows only the foreign keys from and to this table. */
  readonly around?: string;
}

export function RelationsPane({ namespace, around }: RelationsPaneProps): ReactElement | null {
  const text = useWords(words);
  const { data } = useCollections(namespace);
  const relations = useMemo(
    () =>
      relationsOf(data ?? []).filter(
        ({ from, to }) => around === undefined || from.name === around || to.name === around,
      ),
    [data, around],
  );
  if (relations.length === 0) return null;
  return (
    <Pane isFlush title={text.relations} count={relations.length} note={text.relationsWhy}>
      {around === undefined && relations.length > relationsMax ? (
        <p className="pane dim">{text.tooManyRelations}</p>
      ) : (
        <Drawing relations={relations} />
      )}
    </Pane>
  );
}

function Drawing({ relations }: { readonly relations: readonly Relation[] }): ReactElement {
  const text = useWords(words);
  const { width, height, boxes, paths } = useMemo(() => diagramOf(relations), [relations]);
  const sentenceOf = ({ from, to, key }: Relation): string => {
    const columns = columnPairs(key).map(({ column }) => sqlColumnName(from, column));
    return `${shownName(from)} (${columns.join(', ')}) ${text.references} ${shownName(to)}`;
  };
  return (
    <div className="relations" tabIndex={0} role="region" aria-label={text.relations}>
      <svg width={width} height={height}>
        <marker
          id="arrowhead"
          markerUnits="userSpaceOnUse"
          markerWidth="8"
          markerHeight="8"
          refX="8"
          refY="4"
          orient="auto"
        >
          <polygon points="0,0 8,4 0,8" />
        </marker>
        {relations.map((relation, at) => (
          <path key={at} role="img" d={paths[at]} markerEnd="url(#arrowhead)">
            <title>{sentenceOf(relation)}</title>
          </path>
        ))}
      </svg>
      {boxes.map((box) => (
        <TableBox key={box.table.name} {...box} />
      ))}
    </div>
  );
}

function TableBox({ table, columns, omitted, left, top }: Box): ReactElement {
  const text = useWords(words);
  return (
    <div className="table-box" style={{ left, top, width: boxWidth, gridAutoRows: lineHeight }}>
      <Link className="m" href={pathTo(['schema', table.namespace, table.name])}>
        <bdi className="cut">{shownName(table)}</bdi>
      </Link>
      {columns.map((column) => (
        <div key={column.name}>
          <bdi className="cut">{sqlColumnName(table, column.name)}</bdi>
          {table.sql?.primaryKey?.includes(column.name) && (
            <Icon name="key" isSmall label={text.primaryKey} />
          )}
          <span className="cap cut">{shownType(column)}</span>
        </div>
      ))}
      {omitted > 0 && <div className="cap">{text.moreColumns(omitted)}</div>}
    </div>
  );
}
