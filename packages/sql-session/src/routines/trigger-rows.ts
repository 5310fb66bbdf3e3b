// Converts between the entities that writers store and the rows that triggers see.
import { isObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { rowTypeOf, type sqlTree, tableColumns, type TableColumn } from '@themisdb/planner';
import {
  documentStorage,
  implementationOf,
  sqlError,
  utcContext,
  type ScalarRoutine,
  type Routine,
} from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import type { SqlRow } from '../statement/statement.ts';
import { plain } from './execution.ts';

const systemAttributes = ['_key', '_id', '_rev', '_urn', '_from', '_to'];

export class TriggerRows {
  readonly type: sqlTree.ModifiedType;
  readonly #shardKey: string | undefined;
  readonly #columns: readonly (TableColumn & {
    readonly load: ScalarRoutine | undefined;
    readonly store: ScalarRoutine | undefined;
  })[];

  constructor(table: CollectionInfo) {
    const routine = (conversion: Routine | undefined): ScalarRoutine | undefined =>
      conversion && implementationOf(conversion);
    this.type = plain(rowTypeOf(table));
    this.#shardKey = table.shardKey;
    this.#columns = tableColumns(table)
      .filter(({ isHidden }) => isHidden !== true)
      .map((column) => ({
        ...column,
        load: routine(column.storage?.loadRoutine),
        store: routine((column.rest ? documentStorage : column.storage)?.storeRoutine),
      }));
  }

  rowOf(entity: ValueObject | undefined): SqlRow | null {
    if (entity === undefined) return null;
    return this.#columns.map(({ attribute, rest, load, jsonType }) => {
      if (rest !== undefined)
        return attributesWhere(entity, (name) => !systemAttributes.includes(name));
      const value = entity[attribute] ?? null;
      // A document can violate its JSON Schema.
      if (jsonType !== undefined && typeof value !== jsonType.replace('integer', 'number'))
        return null;
      return value === null || load === undefined ? value : load([value], utcContext);
    });
  }

  /** Returns the shard key value of a row, as it is stored. */
  tenantOf(row: SqlRow | null): Value | undefined {
    const name = this.#shardKey;
    if (row === null || name === undefined) return undefined;
    const at = this.#columns.findIndex(
      ({ attribute, rest }) => attribute === name || rest !== undefined,
    );
    const value = row[at] ?? null;
    if (value === null) return undefined;
    return isObject(value)
      ? value[name]
      : (this.#columns[at]!.store?.([value], utcContext) ?? value);
  }

  /** Applies the changes from one row to another to an entity. */
  changed(entity: ValueObject, from: SqlRow, to: SqlRow): ValueObject {
    if (from === to) return entity;
    let result = objectFrom(entity);
    // The column with the whole document is the last.
    for (let i = from.length - 1; i >= 0; i--) {
      const { attribute, rest, store, spec } = this.#columns[i]!;
      if (Object.is(from[i], to[i]) || spec?.generated !== undefined) continue;
      const value = to[i] === null || store === undefined ? to[i]! : store([to[i]!], utcContext);
      if (rest === undefined) result[attribute] = value;
      else if (isObject(value))
        result = objectFrom({
          ...value,
          ...attributesWhere(entity, (name) => systemAttributes.includes(name)),
        });
      else throw sqlError('22023', `NEW.${attribute} must be a JSON object`);
    }
    return result;
  }
}

function attributesWhere(entity: ValueObject, isKept: (name: string) => boolean): ValueObject {
  return objectFrom(Object.fromEntries(Object.entries(entity).filter(([name]) => isKept(name))));
}
