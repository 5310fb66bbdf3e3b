import { sqlNameOf, sqlSchemaOf, type CollectionInfo, type SqlSequence } from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, types, unsupported, type pg } from '@themisdb/sql';
import type { QualifiedName } from '../../system-catalog/names/stored-text.ts';
import { optionsOf, qualifiedNameOf, relationNameOf, type Ddl } from '../ddl-context.ts';
import { ownersOf, withSequenceRenamed } from '../dependencies.ts';
import { defineSequence } from './sequence-options.ts';
import { haveSameOwner } from '../access/owners.ts';
import { draftOf } from '../tables/table-draft.ts';
import { tuningOf } from '../tables/options.ts';

/** Checks the option OWNED BY, and returns the function that applies it. */
function ownership(
  name: QualifiedName,
  options: readonly pg.Node[] | undefined,
  ddl: Ddl,
): (sequence: CollectionInfo) => Promise<void> {
  const option = sqlTree.nodesAs(options, 'DefElem').find(({ defname }) => defname === 'owned_by');
  if (option === undefined) return () => Promise.resolve();
  const parts = sqlTree.namesOf(sqlTree.itemsOf(option.arg));
  const column = parts.pop()!;
  if (parts.length === 0 && column !== 'none') throw sqlError('42601', 'invalid OWNED BY option');
  const table = parts.length === 0 ? undefined : ddl.target(relationNameOf(parts), ['table']);
  if (table !== undefined && sqlSchemaOf(table) !== name.schema)
    throw sqlError('55000', 'sequence must be in same schema as table it is linked to');
  if (ddl.relations.ownerOf(name)?.column.spec?.sql?.identity !== undefined)
    throw sqlError('0A000', 'cannot change ownership of identity sequence');
  const present = table && draftOf(table, ddl).column(column).sql?.sequence;
  if ((present ?? name.name) !== name.name)
    throw unsupported(
      'a second sequence for one column',
      `Run ALTER SEQUENCE ${present} OWNED BY NONE first.`,
      option.location,
    );
  return async (sequence) => {
    if (table !== undefined && !haveSameOwner(sequence, table, ddl))
      throw sqlError('55000', 'sequence must have same owner as table it is linked to');
    for (const owner of ownersOf(sequence, ddl)) {
      ddl.mustManage(owner.name);
      await ddl.redefine(owner, withSequenceRenamed(owner, name.name, undefined));
    }
    if (table === undefined) return;
    const draft = draftOf(ddl.collections.get(table.name), ddl);
    draft.change(column, {}, { sequence: sqlNameOf(sequence) });
    await ddl.redefine(draft.old!, { columns: draft.columns });
  };
}

export async function createSequence(
  { sequence, options, if_not_exists }: pg.CreateSeqStmt,
  ddl: Ddl,
): Promise<void> {
  const name = ddl.place(sequence!);
  if (!ddl.isNew(name, if_not_exists)) return;
  const setOwner = ownership(name, options, ddl);
  await setOwner(
    await ddl.create(name, {
      sql: { kind: 'sequence', sequence: defineSequence(options), tuning: tuningOf([], sequence) },
    }),
  );
}

export async function alterSequence(
  { sequence, options, missing_ok }: pg.AlterSeqStmt,
  ddl: Ddl,
): Promise<void> {
  const old = ddl.target(sequence!, ['sequence'], missing_ok);
  if (old === undefined) return;
  const setOwner = ownership(qualifiedNameOf(old), options, ddl);
  await setOwner(await changeSequence(old, options, ddl));
}

/** Whether the stored position stays valid. It includes one increment, and defaults to the start. */
function keepsPosition(before: SqlSequence, after: SqlSequence): boolean {
  return (
    after.increment === before.increment &&
    after.start === before.start &&
    BigInt(after.min) <= BigInt(before.min) &&
    BigInt(after.max) >= BigInt(before.max)
  );
}

/** Applies the options of ALTER SEQUENCE, except OWNED BY. */
export async function changeSequence(
  old: CollectionInfo,
  options: readonly pg.Node[] | undefined,
  ddl: Ddl,
): Promise<CollectionInfo> {
  const before = old.sql!.sequence!;
  const others = options?.filter((node) => sqlTree.nodeAs(node, 'DefElem')?.defname !== 'restart');
  const definition = defineSequence(others, types.int8, before);
  const restart = optionsOf(options).get('restart');
  const { start } =
    restart === undefined || restart === 'true'
      ? definition
      : defineSequence(undefined, types.int8, { ...definition, start: restart });
  const changed = await ddl.redefine(old, { sql: { kind: 'sequence', sequence: definition } });
  const { sequences } = ddl.scope;
  if (restart !== undefined) sequences.restart(changed, BigInt(start));
  else if (!keepsPosition(before, definition)) {
    const { last, isCalled } = await sequences.takeOver(old);
    const { min, max } = definition;
    if (last < BigInt(min))
      throw sqlError('22023', `RESTART value (${last}) cannot be less than MINVALUE (${min})`);
    if (last > BigInt(max))
      throw sqlError('22023', `RESTART value (${last}) cannot be greater than MAXVALUE (${max})`);
    sequences.restart(changed, last, isCalled);
  }
  return changed;
}
