// What the draft of a partition takes from its parent.

import { sqlTree } from '@themisdb/planner';
import type { pg } from '@themisdb/sql';
import type { CollectionInfo, ForeignKeySpec, StoredSql } from '@themisdb/catalog';
import { columnPairsOf } from '@themisdb/storage';
import type { Ddl } from '../ddl-context.ts';
import type { TableDraft } from './table-draft.ts';
import { isSameIndex } from '../../system-catalog/tables/partition-rows.ts';
import { addIndexes } from './like-clause.ts';

const { nodeAs, nodesAs } = sqlTree;

export const current = (name: string, { session }: Ddl): CollectionInfo =>
  session.schema.catalog().find(session.namespace, name)!;

const targetOf = (key: ForeignKeySpec): string =>
  JSON.stringify([key.references.collection, columnPairsOf(key)]);

/** Gives a partition the constraints and indexes that its parent has gained since `before`, and removes those that it has lost. */
export function inherit(draft: TableDraft, parent: CollectionInfo, before?: CollectionInfo): void {
  const update = <Item>(
    own: readonly Item[],
    of: (table: CollectionInfo) => readonly Item[] | undefined,
    isSame: (a: Item, b: Item) => boolean,
  ): [kept: Item[], added: Item[]] => {
    const [now, earlier] = [of(parent) ?? [], (before && of(before)) ?? []];
    const lacks = (list: readonly Item[], item: Item): boolean =>
      !list.some((each) => isSame(each, item));
    return [
      own.filter((each) => lacks(earlier, each) || !lacks(now, each)),
      now.filter((each) => lacks(earlier, each) && lacks(own, each)),
    ];
  };
  draft.checks = update(
    draft.checks,
    ({ sql }) => sql!.checks?.filter(({ isBound }) => !isBound),
    (a, b) => a.name === b.name,
  ).flat();
  draft.foreignKeys = update(
    draft.foreignKeys,
    ({ foreignKeys }) => foreignKeys,
    (a, b) => targetOf(a) === targetOf(b),
  ).flat();
  const [indexes, added] = update(draft.indexes, ({ sql }) => sql!.indexes, isSameIndex);
  draft.indexes = indexes;
  // A dump creates the indexes of the partitions itself.
  const { tree } = draft.ddl.statement;
  const named = nodeAs(tree, 'IndexStmt') ?? nodeAs(tree, 'AlterTableStmt');
  if (before === undefined || named === undefined || named.relation!.inh === true)
    addIndexes(draft, { indexes: added }, false);
}

/** The commands that the partitions repeat. A new column's keys and checks reach them as inherited constraints. */
export function forPartitions(commands: readonly pg.AlterTableCmd[]): pg.AlterTableCmd[] {
  return commands
    .filter(({ subtype }) =>
      /^AT_((Add|Drop)Column|ColumnDefault|(Set|Drop)NotNull|AlterColumnType|DropExpression|(Alter|Validate)Constraint)$/.test(
        subtype!,
      ),
    )
    .map((command) => {
      const column = nodeAs(command.def, 'ColumnDef');
      const constraints = nodesAs(column?.constraints, 'Constraint').filter(({ contype }) =>
        /NULL|DEFAULT|GENERATED/.test(contype!),
      );
      return column
        ? {
            ...command,
            def: {
              ColumnDef: {
                ...column,
                constraints: constraints.map((Constraint) => ({ Constraint })),
              },
            },
          }
        : command;
    });
}

export function setBound(draft: TableDraft, text: StoredSql | undefined): void {
  draft.checks = [
    ...draft.checks.filter(({ isBound }) => !isBound),
    ...(text === undefined ? [] : [{ name: '', text, isBound: true as const }]),
  ];
}
