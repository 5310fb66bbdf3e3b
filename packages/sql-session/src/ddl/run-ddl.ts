import {
  Collections,
  embeddedCaller,
  everyCollection,
  mustBeAllowed,
  Session,
} from '@themisdb/database';
import { isName } from '@themisdb/protocol';
import { findRelation, sqlTree } from '@themisdb/query';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { alterTable, createIndex, dropIndexes } from './alter.ts';
import { comment } from './comment.ts';
import { createTable, createTableAs, createView } from './create.ts';
import { isOn, type Ddl } from './ddl-context.ts';
import { dropRelations, relationKinds } from './drop-objects.ts';
import { ignoringEmpty, truncate } from './drop.ts';
import { alterEnum, createEnum, dropTypes } from './enum-statements.ts';
import { checkedOptions } from './options.ts';
import { rename, setSchema } from './rename.ts';
import { createSchema, dropSchemas, renameSchema } from './schema-statements.ts';
import { alterSequence, createSequence } from './sequence-statements.ts';

/** A schema change. `run` returns the command tag if it differs from `tag`. */
export interface SchemaChange {
  readonly tag: string;
  run(ddl: Ddl): Promise<string | void>;
}

export function objectWord(type: pg.ObjectType | undefined): string {
  return type!.replace('OBJECT_', '').replaceAll('_', ' ');
}

/**
 * Whether a statement takes effect at once, on the leader of shard 1, instead of being part of a transaction.
 * @param isAlone Whether no other statement shares its transaction.
 * @throws 25001 if it must, but is not alone.
 */
export function isImmediate(
  tree: pg.Node,
  { session, path }: SessionCatalog,
  isAlone: boolean,
): boolean {
  const index = sqlTree.nodeAs(tree, 'IndexStmt');
  const words =
    'CreatedbStmt' in tree || 'DropdbStmt' in tree
      ? schemaChangeOf(tree)!.tag
      : index?.concurrent === true
        ? 'CREATE INDEX CONCURRENTLY'
        : undefined;
  if (words !== undefined && !isAlone)
    throw sqlError('25001', `${words} cannot run inside a transaction block`);
  if (words !== undefined || 'CheckPointStmt' in tree) return true;
  if (index === undefined || !isAlone) return false;
  // These indexes are not part of the definition of an SQL table. They are built online, and resumed after a restart.
  const table = findRelation(index.relation!, {
    catalog: session.catalog,
    namespace: session.namespace,
    ...path,
  });
  return (
    table !== undefined &&
    (!/^(btree|hash)$/.test(index.accessMethod!) || table.columns === undefined)
  );
}

/** Returns undefined unless the statement is a schema change that is supported. */
export function schemaChangeOf(tree: pg.Node): SchemaChange | undefined {
  if ('CreateStmt' in tree)
    return { tag: 'CREATE TABLE', run: (ddl) => createTable(tree.CreateStmt, ddl) };
  if ('CreateTableAsStmt' in tree)
    return { tag: 'CREATE TABLE AS', run: (ddl) => createTableAs(tree.CreateTableAsStmt, ddl) };
  if ('SelectStmt' in tree && tree.SelectStmt.intoClause !== undefined) {
    const { intoClause: into, ...select } = tree.SelectStmt;
    return {
      tag: 'SELECT INTO',
      run: (ddl) => createTableAs({ query: { SelectStmt: select }, into }, ddl),
    };
  }
  if ('ViewStmt' in tree)
    return { tag: 'CREATE VIEW', run: (ddl) => createView(tree.ViewStmt, ddl) };
  if ('IndexStmt' in tree)
    return { tag: 'CREATE INDEX', run: (ddl) => createIndex(tree.IndexStmt, ddl) };
  if ('CreateSeqStmt' in tree)
    return { tag: 'CREATE SEQUENCE', run: (ddl) => createSequence(tree.CreateSeqStmt, ddl) };
  if ('AlterSeqStmt' in tree)
    return { tag: 'ALTER SEQUENCE', run: (ddl) => alterSequence(tree.AlterSeqStmt, ddl) };
  if ('AlterTableStmt' in tree)
    return {
      tag: `ALTER ${objectWord(tree.AlterTableStmt.objtype)}`,
      run: (ddl) => alterTable(tree.AlterTableStmt, ddl),
    };
  if ('CreateSchemaStmt' in tree)
    return { tag: 'CREATE SCHEMA', run: (ddl) => createSchema(tree.CreateSchemaStmt, ddl) };
  if ('CreateEnumStmt' in tree)
    return { tag: 'CREATE TYPE', run: (ddl) => createEnum(tree.CreateEnumStmt, ddl) };
  if ('AlterEnumStmt' in tree)
    return { tag: 'ALTER TYPE', run: (ddl) => alterEnum(tree.AlterEnumStmt, ddl) };
  if ('AlterObjectSchemaStmt' in tree)
    return {
      tag: `ALTER ${objectWord(tree.AlterObjectSchemaStmt.objectType)}`,
      run: (ddl) => setSchema(tree.AlterObjectSchemaStmt, ddl),
    };
  if ('RenameStmt' in tree) {
    const word = objectWord(tree.RenameStmt.renameType).replace(/COLUMN|TABCONSTRAINT/, 'TABLE');
    return {
      tag: `ALTER ${word}`,
      run: (ddl) => (word === 'SCHEMA' ? renameSchema : rename)(tree.RenameStmt, ddl),
    };
  }
  if ('TruncateStmt' in tree)
    return { tag: 'TRUNCATE TABLE', run: (ddl) => truncate(tree.TruncateStmt, ddl) };
  if ('CommentStmt' in tree && tree.CommentStmt.objtype !== 'OBJECT_EXTENSION')
    return { tag: 'COMMENT', run: (ddl) => comment(tree.CommentStmt, ddl) };
  if ('CreatedbStmt' in tree)
    return { tag: 'CREATE DATABASE', run: (ddl) => createDatabase(tree.CreatedbStmt, ddl) };
  if ('DropdbStmt' in tree)
    return { tag: 'DROP DATABASE', run: (ddl) => dropDatabase(tree.DropdbStmt, ddl) };
  if ('CheckPointStmt' in tree) return { tag: 'CHECKPOINT', run: checkpoint };
  const drop = sqlTree.nodeAs(tree, 'DropStmt');
  if (drop?.removeType === 'OBJECT_INDEX')
    return { tag: 'DROP INDEX', run: (ddl) => dropIndexes(drop, ddl) };
  if (drop?.removeType === 'OBJECT_SCHEMA')
    return { tag: 'DROP SCHEMA', run: (ddl) => dropSchemas(drop, ddl) };
  if (drop?.removeType === 'OBJECT_TYPE')
    return { tag: 'DROP TYPE', run: (ddl) => dropTypes(drop, ddl) };
  if (drop === undefined || relationKinds[drop.removeType!] === undefined) return undefined;
  return { tag: `DROP ${objectWord(drop.removeType)}`, run: (ddl) => dropRelations(drop, ddl) };
}

/** Commits are durable in any case. CHECKPOINT takes the next scheduled backup now, for those who may erase data. */
async function checkpoint({ session, everyCollection: all }: Ddl): Promise<void> {
  const { database, caller, namespace } = session;
  const mayManage = ({ name }: { readonly name: string }): boolean =>
    database.isAllowed(caller.principal, {
      permission: 'collection:manage',
      namespace,
      collection: name,
    });
  if (all.some(mayManage)) await database.beforeErasure?.();
}

/** Returns the collections of another namespace, if the caller may manage all of them. */
function collectionsIn(namespace: string, { session: { database, caller } }: Ddl): Collections {
  if (!isName(namespace) || namespace.startsWith('_'))
    throw sqlError('42602', `invalid database name "${namespace}"`, {
      hint: 'A name begins with a letter, and has letters, digits, _ and -.',
    });
  const other = embeddedCaller(namespace, caller.principal, caller.signal);
  mustBeAllowed(other, 'collection:manage', database.isAllowed, everyCollection);
  return new Collections(new Session(database, other));
}

/** A namespace exists as soon as it has a collection, so there is nothing to store unless it is co-located. */
async function createDatabase({ dbname, options }: pg.CreatedbStmt, ddl: Ddl): Promise<void> {
  const collections = collectionsIn(dbname!, ddl);
  const given = checkedOptions(options, 'CREATE DATABASE');
  if (collections.list().length > 0) throw sqlError('42P04', `database "${dbname}" already exists`);
  if (!/^(template[01]|true)$/.test(given.get('template') ?? 'true'))
    throw unsupported('a template database', 'Restore a backup under another name instead.');
  if (!/^(utf-?8|unicode|6|true)$/i.test(given.get('encoding') ?? 'true'))
    throw unsupported('an encoding other than UTF8', 'Leave the option out.');
  if (isOn(given.get('colocation'))) await collections.setColocated(true);
}

async function dropDatabase({ dbname }: pg.DropdbStmt, ddl: Ddl): Promise<void> {
  if (dbname === ddl.session.namespace)
    throw sqlError('55006', 'cannot drop the currently open database');
  const collections = collectionsIn(dbname!, ddl);
  const erased =
    collections.list().length === 0 ? [] : [{ namespace: dbname!, operation: 'drop' } as const];
  await ddl.scope.audited(erased, () => ignoringEmpty(collections.dropAll()));
}
