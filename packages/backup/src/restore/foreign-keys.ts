import { isThemisError } from '@themisdb/base';
import {
  Collections,
  embeddedCaller,
  Session,
  unrestricted,
  type OpenDatabase,
} from '@themisdb/database';
import {
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type ForeignKeySpec,
} from '@themisdb/catalog';
import { columnPairsOf } from '@themisdb/storage';

type Named = Pick<CollectionInfo, 'name' | 'sql'>;

/** Marks the keys from or to a collection that may lack rows as NOT VALID, so that VALIDATE CONSTRAINT checks them. */
export function unvalidatedKeys(
  { name, foreignKeys = [] }: Pick<CollectionInfo, 'name' | 'foreignKeys'>,
  isIncomplete: (name: string) => boolean,
): ForeignKeySpec[] {
  return foreignKeys.map((key) =>
    isIncomplete(name) || isIncomplete(key.references.collection)
      ? { ...key, isNotValid: true }
      : key,
  );
}

/**
 * Validates and adds a foreign key from a restored table to one that was not restored. Returns a warning if the key is
 * not valid or left out. A copy under another name gets no key, which would let it block deletions from the live table.
 */
export async function restoreForeignKey(
  database: OpenDatabase,
  table: CollectionInfo,
  key: ForeignKeySpec,
  isCopy: boolean,
): Promise<string | undefined> {
  const { namespace, name, sql, foreignKeys = [] } = table;
  const { collection: targetName } = key.references;
  // An earlier attempt may have added it.
  if (
    foreignKeys.some(
      (each) =>
        each.name === key.name &&
        each.column === key.column &&
        each.references.collection === targetName,
    )
  )
    return undefined;
  const target = database.store.catalog().find(namespace, targetName);
  const warning = (why: string): string =>
    `left out the foreign key of the column ${key.column} (${why}); to add it, run: ${commandFor(table, key, target ?? { name: targetName })}`;
  if (isCopy) return warning('the table is a copy');
  if (target === undefined) return warning(`${targetName} does not exist`);
  const collections = new Collections(
    new Session(database, embeddedCaller(namespace, unrestricted)),
  );
  /** Returns the reason for a refusal. */
  const tryAdd = async (added: ForeignKeySpec): Promise<string | undefined> => {
    try {
      await collections.alter(name, { addForeignKeys: [added], sql: sql && { definition: sql } });
      return undefined;
    } catch (error) {
      if (!isThemisError(error) || error.retryable || error.code === 'UNKNOWN_OUTCOME') throw error;
      return error.message;
    }
  };
  const why = await tryAdd(key);
  if (why === undefined) return undefined;
  // The key still guards all later writes.
  if ((await tryAdd({ ...key, isNotValid: true })) !== undefined) return warning(why);
  return `added the foreign key of the column ${key.column} as NOT VALID (${why}); correct the rows, and validate it`;
}

function commandFor(table: Named, key: ForeignKeySpec, target: Named): string {
  if (table.sql === undefined)
    return `themisdb alter ${table.name} '${JSON.stringify({ addForeignKeys: [key] })}'`;
  const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;
  const qualified = (each: Named): string =>
    `${quoted(sqlSchemaOf(each))}.${quoted(sqlNameOf(each))}`;
  const columns = (end: 'column' | 'references'): string =>
    columnPairsOf(key)
      .map((pair) => quoted(pair[end]))
      .join(', ');
  return [
    `ALTER TABLE ${qualified(table)} ADD`,
    key.name && `CONSTRAINT ${quoted(key.name)}`,
    `FOREIGN KEY (${columns('column')}) REFERENCES ${qualified(target)} (${columns('references')})`,
    key.isMatchFull && 'MATCH FULL',
    key.onDelete && `ON DELETE ${key.onDelete.toUpperCase()}`,
    key.onUpdate && `ON UPDATE ${key.onUpdate.toUpperCase()}`,
    key.deferrable && `DEFERRABLE INITIALLY ${key.deferrable.toUpperCase()}`,
  ]
    .filter(Boolean)
    .join(' ');
}
