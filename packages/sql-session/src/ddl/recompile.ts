// The compiled expressions of a table contain the functions and types that they use, and so have to follow their changes.
import {
  byOid,
  CatalogIndex,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  storesRows,
  type CollectionInfo,
} from '@themisdb/catalog';
import { mustHaveNoNamesake } from '@themisdb/planner';
import { sqlTokens } from '@themisdb/sql';
import { isInvalid } from '../system-catalog/names/bound-text.ts';
import type { Ddl } from './ddl-context.ts';
import { TableChange } from './tables/table-change.ts';
import { draftOf } from './tables/table-draft.ts';

/** Compiles the expressions of a table again, without checking or changing its rows. */
export async function recompile(entry: CollectionInfo, ddl: Ddl): Promise<void> {
  const { columns, sql } = await draftOf(entry, ddl).finish();
  const old = ddl.session.schema.catalog().byId(entry.id)!;
  const keepsIndexes = sql.indexes!.every(
    ({ fields }, i) => fields.join() === old.sql!.indexes![i]!.fields.join(),
  );
  if (keepsIndexes) return void (await ddl.session.schema.alterCollection(old, { columns, sql }));
  const change = new TableChange(old, ddl);
  change.draft.columns = columns;
  await change.commit(false);
}

function identifiersIn(body: string, which: 'all' | 'unqualified' = 'all'): Set<string> {
  const names = new Set<string>();
  let previous = '';
  for (const { kind, text } of sqlTokens(body)) {
    const isSkipped = which === 'unqualified' && previous === '.';
    previous = text;
    if (isSkipped) continue;
    if (kind === 'word') names.add(text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()));
    if (kind === 'quoted') names.add(text.slice(text.indexOf('"') + 1, -1).replaceAll('""', '"'));
  }
  return names;
}

const byIdentifierInBody = new CatalogIndex(
  ({ sql }) => sql?.routine && [...identifiersIn(sql.routine.body)],
);

/**
 * The functions whose string bodies can mean an object by its name. Such a body has no stored dependencies, and
 * the object may be new.
 */
function bodiesNaming(object: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  if (sqlKindOf(object) !== 'function' && sqlKindOf(object) !== 'type') return [];
  const schema = sqlSchemaOf(object);
  return ddl
    .lookup(byIdentifierInBody, object.sql!.routine?.name ?? sqlNameOf(object))
    .filter((user) => {
      const { body, searchPath = [] } = user.sql!.routine!;
      return [...searchPath, sqlSchemaOf(user)].includes(schema) || identifiersIn(body).has(schema);
    });
}

/** The oids of the tables whose expressions contain some objects, also through other functions and types. */
function tablesContaining(objects: readonly CollectionInfo[], ddl: Ddl): Set<number> {
  const reached = new Map(objects.map((each) => [each.oid, each]));
  const tables = new Set<number>();
  for (const used of reached.values()) {
    const users = ddl
      .dependentsOf(used)
      .flatMap(({ entry, part }) =>
        part.kind === 'policy' ||
        part.kind === 'trigger' ||
        (part.kind === 'object' && entry.sql?.view)
          ? []
          : entry,
      );
    for (const user of [...users, ...bodiesNaming(used, ddl)])
      if (storesRows(user)) tables.add(user.oid);
      else reached.set(user.oid, user);
  }
  return tables;
}

/** A new name in another schema leaves compiled bodies as they are, while PostgreSQL would let some writers find it. */
function refuseNamesake(object: CollectionInfo, ddl: Ddl): void {
  const kind = sqlKindOf(object);
  if (kind !== 'function' && kind !== 'type') return;
  const { session } = ddl;
  const catalog = session.visibleCatalog(session.schema.catalog());
  const name = object.sql!.routine?.name ?? sqlNameOf(object);
  for (const user of catalog.lookup(session.namespace, byIdentifierInBody, name)) {
    if (tablesContaining([user], ddl).size === 0) continue;
    if (!identifiersIn(user.sql!.routine!.body, 'unqualified').has(name)) continue;
    mustHaveNoNamesake(kind, name, user, catalog);
  }
}

/** Call this after the definitions of objects have changed. */
export async function recompileUsers(objects: readonly CollectionInfo[], ddl: Ddl): Promise<void> {
  for (const oid of tablesContaining(objects, ddl)) {
    await ddl.pause();
    await recompile(ddl.lookup(byOid, oid)[0]!, ddl);
  }
}

/**
 * Call this after names have gained, lost or changed their meaning. A migration may drop a function before it creates the
 * next, so a table whose index no longer compiles keeps its expressions for the time being.
 */
export async function recompileBodiesNaming(
  objects: readonly CollectionInfo[],
  ddl: Ddl,
): Promise<void> {
  for (const object of objects) refuseNamesake(object, ddl);
  const bodies = objects.flatMap((each) => bodiesNaming(each, ddl));
  for (const oid of tablesContaining(bodies, ddl)) {
    await ddl.pause();
    const table = ddl.lookup(byOid, oid)[0]!;
    if (await compiles(table, ddl)) await recompile(table, ddl);
  }
}

async function compiles(table: CollectionInfo, ddl: Ddl): Promise<boolean> {
  try {
    await draftOf(table, ddl).finish();
    return true;
  } catch (error) {
    // A cancellation says nothing about the table.
    ddl.session.caller.signal.throwIfAborted();
    if (isInvalid(error)) return false;
    throw error;
  }
}
