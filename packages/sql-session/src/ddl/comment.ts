import { sqlTree } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { CollectionInfo, SqlComment } from '@themisdb/catalog';
import { targetIndex } from './tables/alter.ts';
import { objectNameOf, objectWord, relationNameOf, type Ddl } from './ddl-context.ts';
import { relationKinds } from './drop-objects.ts';
import { targetType } from './types/enum-statements.ts';
import { targetRoutine } from './routines/routine-signature.ts';
import { schemaCollection } from './databases/schema-statements.ts';
import { TableChange } from './tables/table-change.ts';
import { draftOf, type TableDraft } from './tables/table-draft.ts';
import { changeDatabase } from './databases/database-statements.ts';
import { changeExtension } from './databases/extension-statements.ts';
import { changeTrigger } from './routines/trigger-statements.ts';
import { targetCollation } from './types/collation-statements.ts';

/** Every node keeps all comments in memory, with the catalog. */
const commentLengthMax = 65_536;

function changeTable(
  table: CollectionInfo,
  ddl: Ddl,
  edit: (draft: TableDraft) => void,
): Promise<void> {
  const change = new TableChange(table, ddl);
  edit(change.draft);
  return change.commit();
}

export async function comment(
  { objtype, object, comment: given }: pg.CommentStmt,
  ddl: Ddl,
): Promise<void> {
  const text = given || undefined;
  if (text !== undefined && text.length > commentLengthMax)
    throw sqlError(
      '54000',
      `a comment can have at most ${commentLengthMax} characters, and this one has ${text.length}`,
    );
  const replaced = (all: readonly SqlComment[], name: string): SqlComment[] => [
    ...all.filter((each) => each.name !== name),
    ...(text === undefined ? [] : [{ name, text }]),
  ];
  const onWhole = async (old: CollectionInfo): Promise<void> => {
    if (old.sql?.kind === 'sequence')
      await ddl.session.schema.alterCollection(old, { sql: { ...old.sql, comment: text } });
    else if (old.sql !== undefined) await ddl.redefine(old, { sql: { comment: text } });
    else await changeTable(old, ddl, (draft) => void (draft.comment = text));
  };
  const parts = sqlTree.namesOf(sqlTree.itemsOf(object));
  switch (objtype) {
    case 'OBJECT_SCHEMA':
      return onWhole(await schemaCollection(ddl.mustSchema(objectNameOf(object!).relname!), ddl));
    case 'OBJECT_DATABASE':
      return changeDatabase(objectNameOf(object!).relname!, ddl, () => ({ comment: text }));
    case 'OBJECT_EXTENSION':
      return changeExtension(objectNameOf(object!).relname!, { comment: text }, ddl);
    case 'OBJECT_FUNCTION':
    case 'OBJECT_PROCEDURE':
    case 'OBJECT_ROUTINE':
    case 'OBJECT_AGGREGATE':
      return onWhole(targetRoutine(object!, objtype, ddl)!);
    case 'OBJECT_TRIGGER':
      return changeTrigger(
        relationNameOf(parts.slice(0, -1)),
        parts.at(-1)!,
        { comment: text },
        ddl,
      );
    case 'OBJECT_COLLATION':
      return onWhole(targetCollation(object!, ddl));
    case 'OBJECT_DOMAIN':
    case 'OBJECT_TYPE':
      return onWhole(targetType(objectNameOf(object!), ddl)!);
    case 'OBJECT_COLUMN': {
      const column = parts.pop()!;
      if (parts.length === 0) throw sqlError('42601', 'column name must be qualified');
      const old = ddl.target(relationNameOf(parts), ['table', 'view', 'materialized view'])!;
      const draft = draftOf(old, ddl);
      draft.change(column, {}, { comment: text });
      return void (await ddl.redefine(old, { columns: draft.columns }));
    }
    case 'OBJECT_INDEX': {
      const { name, table } = targetIndex(objectNameOf(object!), ddl)!;
      if (table.collection.sql?.indexes?.some((each) => each.name === name) !== true)
        throw unsupported('a comment on this kind of index', 'Comment on the table instead.');
      return changeTable(
        table.collection,
        ddl,
        (draft) => void (draft.indexComments = replaced(draft.indexComments, name)),
      );
    }
    case 'OBJECT_DOMCONSTRAINT':
    case 'OBJECT_TABCONSTRAINT': {
      const name = parts.pop()!;
      const owner =
        objtype === 'OBJECT_TABCONSTRAINT'
          ? ddl.target(relationNameOf(parts), ['table'])!
          : targetType(objectNameOf(sqlTree.itemsOf(object)[0]!), ddl)!;
      return changeTable(owner, ddl, (draft) => {
        if (!draft.hasConstraint(name))
          throw sqlError('42704', `constraint "${name}" for table "${draft.name}" does not exist`);
        draft.constraintComments = replaced(draft.constraintComments, name);
      });
    }
    default: {
      const kind = relationKinds[objtype!];
      if (kind !== undefined) return onWhole(ddl.target(relationNameOf(parts), [kind])!);
      throw unsupported(
        `COMMENT ON ${objectWord(objtype)}`,
        'Comment on a schema or on an object in one.',
      );
    }
  }
}
