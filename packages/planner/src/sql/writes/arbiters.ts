// Chooses the unique constraints and indexes to which ON CONFLICT applies.

import { sqlNameOf, type CollectionInfo, type Deferrable } from '@themisdb/catalog';
import { sqlError, type pg } from '@themisdb/sql';
import { relationOf } from '../queries/bind-from.ts';
import type { Target } from './write-target.ts';
import { bind } from '../context.ts';
import { isInferred } from './index-inference.ts';
import { nodesAs } from '../tree.ts';
import { hasAttributes } from '../collection-table.ts';
import { storedExpression } from '../stored/print-stored.ts';

/** A unique index or a constraint, in the terms of SQL. */
interface Arbiter {
  readonly name: string;
  readonly keys: readonly pg.Node[];
  /** For an exclusion constraint: the operator of each key. */
  readonly operators?: readonly (string | undefined)[] | undefined;
  readonly predicate?: pg.Node | undefined;
  readonly nullsNotDistinct?: boolean | undefined;
  readonly deferrable?: Deferrable | undefined;
}

export interface TableArbiter extends Arbiter {
  readonly table: CollectionInfo;
}

function columnNode(name: string): pg.Node {
  return { ColumnRef: { fields: [{ String: { sval: name } }] } };
}

function arbitersOf({ context, columns }: Target, collection: CollectionInfo): Arbiter[] {
  const declared = collection.sql?.indexes ?? [];
  const isColumn = (field: string): boolean =>
    columns.some(({ name, rest }) => name === field && rest === undefined) ||
    (hasAttributes(collection) && /^\w+$/.test(field));
  const others = collection.indexes.filter(
    ({ unique, fields }) =>
      unique && !declared.some((each) => each.fields.join() === fields.join()),
  );
  return [
    ...columns
      .filter(({ attribute, isHidden }) => attribute === '_key' && isHidden !== true)
      .map(({ name }) => ({ name: `${sqlNameOf(collection)}_pkey`, keys: [columnNode(name)] })),
    ...declared
      .filter(({ isUnique, constraint }) => isUnique || constraint === 'exclusion')
      .map(({ name, constraint, keys, predicate, nullsNotDistinct, deferrable }) => ({
        name,
        deferrable,
        operators: constraint === 'exclusion' ? keys.map(({ operator }) => operator) : undefined,
        keys: keys.map(({ text }) => storedExpression(text, context.schema)),
        predicate:
          predicate === undefined ? undefined : storedExpression(predicate, context.schema),
        nullsNotDistinct,
      })),
    ...others
      .filter(({ fields }) => fields.every(isColumn))
      .map(({ name, fields, sparse }) => ({
        name,
        keys: fields.map(columnNode),
        nullsNotDistinct: !sparse,
      })),
  ];
}

/** Without a conflict target, the unique indexes that only a partition has count too. */
export function arbitersByTable(clause: pg.OnConflictClause, target: Target): TableArbiter[] {
  const chosen = chooseArbiters(clause, target);
  return (target.partitions ?? [target.written]).flatMap((table) =>
    (clause.infer === undefined ? arbitersOf(target, table) : chosen).map((each) => ({
      ...each,
      table,
    })),
  );
}

function chooseArbiters(
  { infer, action, location }: pg.OnConflictClause,
  target: Target,
): Arbiter[] {
  const all = arbitersOf(target, target.collection);
  if (infer === undefined) {
    if (action === 'ONCONFLICT_NOTHING') return all;
    throw sqlError(
      '42601',
      'ON CONFLICT DO UPDATE requires inference specification or constraint name',
      {
        location,
        hint: 'For example, ON CONFLICT (column_name).',
      },
    );
  }
  if (infer.conname !== undefined) {
    const named = all.filter(({ name }) => name === infer.conname);
    if (action === 'ONCONFLICT_UPDATE' && named.some(({ operators }) => operators))
      throw sqlError('42809', 'ON CONFLICT DO UPDATE not supported with exclusion constraints');
    if (named.length > 0) return named;
    throw sqlError(
      '42704',
      `constraint "${infer.conname}" for table "${sqlNameOf(target.collection)}" does not exist`,
    );
  }
  const site = target.site('ON CONFLICT', [], relationOf([], target.unreadTable('#'), undefined));
  const keys = nodesAs(infer.indexElems, 'IndexElem').map(
    ({ name, expr }) => expr ?? columnNode(name!),
  );
  for (const key of keys) bind(key, site);
  if (infer.whereClause !== undefined && site.context.schema.resolutions !== undefined)
    bind(infer.whereClause, site);
  const found = all.filter(
    (each) =>
      each.operators === undefined &&
      isInferred(each, { keys, predicate: infer.whereClause }, site),
  );
  if (found.length > 0) return found;
  throw sqlError(
    '42P10',
    'there is no unique or exclusion constraint matching the ON CONFLICT specification',
  );
}
