import { isTemporary } from '@themisdb/catalog';
import { findRelation, sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { accessChangeOf } from './access/access-statements.ts';
import { alterTable, createIndex, dropIndexes } from './tables/alter.ts';
import { reindex } from './tables/reindex.ts';
import { comment } from './comment.ts';
import {
  createMaterializedView,
  createTable,
  createTableAs,
  createView,
  refreshMaterializedView,
} from './tables/create.ts';
import { objectWord, qualifiedNameOf, type Ddl } from './ddl-context.ts';
import { dropRelations, relationKinds } from './drop-objects.ts';
import { truncate } from './drop.ts';
import { alterEnum, createEnum, dropTypes } from './types/enum-statements.ts';
import { move, rename, setSchema } from './rename.ts';
import { targetRoutine } from './routines/routine-signature.ts';
import {
  alterFunction,
  createAggregate,
  createFunction,
  dropRoutines,
} from './routines/routine-statements.ts';
import { publicationChangeOf } from './replication/publication-statements.ts';
import { createSchema, dropSchemas, renameSchema } from './databases/schema-statements.ts';
import { alterSequence, createSequence } from './sequences/sequence-statements.ts';
import {
  alterDatabase,
  createDatabase,
  dropDatabase,
  setForDatabase,
} from './databases/database-statements.ts';
import {
  changeExtension,
  createExtension,
  dropExtensions,
} from './databases/extension-statements.ts';
import { changeTrigger, createTrigger, dropTrigger } from './routines/trigger-statements.ts';
import {
  alterComposite,
  alterDomain,
  createComposite,
  createDomain,
} from './types/type-statements.ts';
import { subscriptionChangeOf } from './replication/subscription-statements.ts';
import { createCollation, dropCollations } from './types/collation-statements.ts';
import { alterPlacement, changesPlacement } from './tables/placement.ts';

/** A schema change. `run` returns the command tag if it differs from `tag`. */
export interface SchemaChange {
  readonly tag: string;
  run(ddl: Ddl): Promise<string | void>;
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
        : 'AlterTableStmt' in tree && changesPlacement(tree.AlterTableStmt)
          ? 'ALTER TABLE … SET (placement)'
          : undefined;
  if (words !== undefined && !isAlone)
    throw sqlError('25001', `${words} cannot run inside a transaction block`);
  if (index === undefined) return words !== undefined || 'CheckPointStmt' in tree;
  if (!isAlone) return false;
  const table = findRelation(index.relation!, {
    catalog: session.catalog,
    namespace: session.namespace,
    ...path,
  });
  // As in PostgreSQL, CONCURRENTLY means nothing for a temporary table, which has no other writers.
  if (table !== undefined && isTemporary(table.name)) return false;
  if (index.concurrent === true) return true;
  // These indexes are not part of the definition of an SQL table. They are built online, and resumed after a restart.
  return (
    table !== undefined &&
    table.sql?.partitioning === undefined &&
    (!/^(btree|hash|brin)$/.test(index.accessMethod!) || table.columns === undefined)
  );
}

/** Returns undefined unless the statement is a schema change that is supported. */
export function schemaChangeOf(tree: pg.Node): SchemaChange | undefined {
  const isQuery =
    'SelectStmt' in tree
      ? tree.SelectStmt.intoClause === undefined
      : 'InsertStmt' in tree || 'UpdateStmt' in tree || 'DeleteStmt' in tree;
  return isQuery ? undefined : findSchemaChange(tree);
}

function findSchemaChange(tree: pg.Node): SchemaChange | undefined {
  const access = publicationChangeOf(tree) ?? subscriptionChangeOf(tree) ?? accessChangeOf(tree);
  if (access !== undefined) return access;
  const code = codeChangeOf(tree);
  if (code !== undefined) return code;
  if ('CreateStmt' in tree)
    return { tag: 'CREATE TABLE', run: (ddl) => createTable(tree.CreateStmt, ddl) };
  if ('CreateTableAsStmt' in tree && tree.CreateTableAsStmt.objtype === 'OBJECT_MATVIEW')
    return {
      tag: 'CREATE MATERIALIZED VIEW',
      run: (ddl) => createMaterializedView(tree.CreateTableAsStmt, ddl),
    };
  if ('RefreshMatViewStmt' in tree)
    return {
      tag: 'REFRESH MATERIALIZED VIEW',
      run: (ddl) => refreshMaterializedView(tree.RefreshMatViewStmt, ddl),
    };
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
      run: (ddl) =>
        (changesPlacement(tree.AlterTableStmt) ? alterPlacement : alterTable)(
          tree.AlterTableStmt,
          ddl,
        ),
    };
  if ('CreateSchemaStmt' in tree)
    return { tag: 'CREATE SCHEMA', run: (ddl) => createSchema(tree.CreateSchemaStmt, ddl) };
  if ('CreateEnumStmt' in tree)
    return { tag: 'CREATE TYPE', run: (ddl) => createEnum(tree.CreateEnumStmt, ddl) };
  if ('DefineStmt' in tree && tree.DefineStmt.kind === 'OBJECT_COLLATION')
    return { tag: 'CREATE COLLATION', run: (ddl) => createCollation(tree.DefineStmt, ddl) };
  if ('AlterEnumStmt' in tree)
    return { tag: 'ALTER TYPE', run: (ddl) => alterEnum(tree.AlterEnumStmt, ddl) };
  if ('AlterObjectSchemaStmt' in tree)
    return {
      tag: `ALTER ${objectWord(tree.AlterObjectSchemaStmt.objectType)}`,
      run: (ddl) => setSchema(tree.AlterObjectSchemaStmt, ddl),
    };
  if ('RenameStmt' in tree) {
    const { renameType, relationType } = tree.RenameStmt;
    const word = objectWord(renameType === 'OBJECT_COLUMN' ? relationType : renameType).replace(
      'TABCONSTRAINT',
      'TABLE',
    );
    return {
      tag: `ALTER ${word}`,
      run: (ddl) => (word === 'SCHEMA' ? renameSchema : rename)(tree.RenameStmt, ddl),
    };
  }
  if ('TruncateStmt' in tree)
    return { tag: 'TRUNCATE TABLE', run: (ddl) => truncate(tree.TruncateStmt, ddl) };
  if ('CommentStmt' in tree)
    return { tag: 'COMMENT', run: (ddl) => comment(tree.CommentStmt, ddl) };
  if ('CreatedbStmt' in tree)
    return { tag: 'CREATE DATABASE', run: (ddl) => createDatabase(tree.CreatedbStmt, ddl) };
  if ('DropdbStmt' in tree)
    return { tag: 'DROP DATABASE', run: (ddl) => dropDatabase(tree.DropdbStmt, ddl) };
  // Commits are durable in any case.
  if ('CheckPointStmt' in tree) return { tag: 'CHECKPOINT', run: () => Promise.resolve() };
  if ('AlterDatabaseStmt' in tree)
    return { tag: 'ALTER DATABASE', run: (ddl) => alterDatabase(tree.AlterDatabaseStmt, ddl) };
  if ('AlterDatabaseSetStmt' in tree)
    return { tag: 'ALTER DATABASE', run: (ddl) => setForDatabase(tree.AlterDatabaseSetStmt, ddl) };
  if ('CreateExtensionStmt' in tree)
    return {
      tag: 'CREATE EXTENSION',
      run: (ddl) => createExtension(tree.CreateExtensionStmt, ddl),
    };
  if ('AlterExtensionStmt' in tree)
    return {
      tag: 'ALTER EXTENSION',
      run: (ddl) => changeExtension(tree.AlterExtensionStmt.extname!, {}, ddl),
    };
  if ('ReindexStmt' in tree)
    return { tag: 'REINDEX', run: (ddl) => reindex(tree.ReindexStmt, ddl) };
  const drop = sqlTree.nodeAs(tree, 'DropStmt');
  if (drop?.removeType === 'OBJECT_EXTENSION')
    return { tag: 'DROP EXTENSION', run: (ddl) => dropExtensions(drop, ddl) };
  if (drop?.removeType === 'OBJECT_COLLATION')
    return { tag: 'DROP COLLATION', run: (ddl) => dropCollations(drop, ddl) };
  if (drop?.removeType === 'OBJECT_INDEX')
    return { tag: 'DROP INDEX', run: (ddl) => dropIndexes(drop, ddl) };
  if (drop?.removeType === 'OBJECT_SCHEMA')
    return { tag: 'DROP SCHEMA', run: (ddl) => dropSchemas(drop, ddl) };
  if (drop?.removeType === 'OBJECT_TYPE' || drop?.removeType === 'OBJECT_DOMAIN')
    return { tag: `DROP ${objectWord(drop.removeType)}`, run: (ddl) => dropTypes(drop, ddl) };
  if (drop === undefined || relationKinds[drop.removeType!] === undefined) return undefined;
  return { tag: `DROP ${objectWord(drop.removeType)}`, run: (ddl) => dropRelations(drop, ddl) };
}

/** The statements about functions, triggers, domains and composite types. */
function codeChangeOf(tree: pg.Node): SchemaChange | undefined {
  const isRoutine = (type: pg.ObjectType | undefined): boolean =>
    /^OBJECT_(FUNCTION|PROCEDURE|ROUTINE|AGGREGATE)$/.test(type ?? '');
  if ('CreateFunctionStmt' in tree)
    return {
      tag: tree.CreateFunctionStmt.is_procedure === true ? 'CREATE PROCEDURE' : 'CREATE FUNCTION',
      run: (ddl) => createFunction(tree.CreateFunctionStmt, ddl),
    };
  if ('AlterFunctionStmt' in tree)
    return {
      tag: `ALTER ${objectWord(tree.AlterFunctionStmt.objtype)}`,
      run: (ddl) => alterFunction(tree.AlterFunctionStmt, ddl),
    };
  if ('DefineStmt' in tree && isRoutine(tree.DefineStmt.kind))
    return { tag: 'CREATE AGGREGATE', run: (ddl) => createAggregate(tree.DefineStmt, ddl) };
  if ('CreateTrigStmt' in tree)
    return { tag: 'CREATE TRIGGER', run: (ddl) => createTrigger(tree.CreateTrigStmt, ddl) };
  if ('CreateDomainStmt' in tree)
    return { tag: 'CREATE DOMAIN', run: (ddl) => createDomain(tree.CreateDomainStmt, ddl) };
  if ('AlterDomainStmt' in tree)
    return { tag: 'ALTER DOMAIN', run: (ddl) => alterDomain(tree.AlterDomainStmt, ddl) };
  if ('CompositeTypeStmt' in tree)
    return { tag: 'CREATE TYPE', run: (ddl) => createComposite(tree.CompositeTypeStmt, ddl) };
  if ('AlterTableStmt' in tree && tree.AlterTableStmt.objtype === 'OBJECT_TYPE')
    return { tag: 'ALTER TYPE', run: (ddl) => alterComposite(tree.AlterTableStmt, ddl) };
  if ('DropStmt' in tree && isRoutine(tree.DropStmt.removeType))
    return {
      tag: `DROP ${objectWord(tree.DropStmt.removeType)}`,
      run: (ddl) => dropRoutines(tree.DropStmt, ddl),
    };
  if ('DropStmt' in tree && tree.DropStmt.removeType === 'OBJECT_TRIGGER')
    return { tag: 'DROP TRIGGER', run: (ddl) => dropTrigger(tree.DropStmt, ddl) };
  const moved: (pg.RenameStmt & pg.AlterObjectSchemaStmt) | undefined =
    sqlTree.nodeAs(tree, 'RenameStmt') ?? sqlTree.nodeAs(tree, 'AlterObjectSchemaStmt');
  if (moved === undefined) return undefined;
  const {
    renameType,
    objectType = renameType,
    object,
    relation,
    subname,
    newname,
    newschema,
  } = moved;
  if (objectType === 'OBJECT_TRIGGER')
    return {
      tag: 'ALTER TRIGGER',
      run: (ddl) => changeTrigger(relation!, subname!, { name: newname! }, ddl),
    };
  if (!isRoutine(objectType)) return undefined;
  return {
    tag: `ALTER ${objectWord(objectType)}`,
    run(ddl) {
      const old = targetRoutine(object!, objectType!, ddl)!;
      const { schema, name } = qualifiedNameOf(old);
      return move(old, { schema: ddl.mustSchema(newschema ?? schema), name: newname ?? name }, ddl);
    },
  };
}
