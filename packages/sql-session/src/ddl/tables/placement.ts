// The table parameter `placement`, which says whether a table lies on one shard or is divided among all.
import { isWholeByDefault } from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import { optionsOf, type Ddl } from '../ddl-context.ts';

const name = 'placement';

/** Returns undefined if the parameter is not given. @throws 22023 */
export function isWholeOption(
  options: ReadonlyMap<string, string>,
  shardKey: string | undefined,
): boolean | undefined {
  const value = options.get(name);
  if (value === undefined) return undefined;
  if (value !== 'whole' && value !== 'divided')
    throw sqlError('22023', `invalid value for enum option "${name}": ${value}`, {
      detail: 'Valid values are "whole" and "divided".',
    });
  if (value === 'whole' && shardKey !== undefined)
    throw sqlError('22023', 'a table with a shard key cannot be whole');
  return value === 'whole';
}

/** Whether an ALTER TABLE sets or resets the parameter. */
export function changesPlacement({ cmds }: pg.AlterTableStmt): boolean {
  return sqlTree
    .nodesAs(cmds, 'AlterTableCmd')
    .some(
      ({ subtype, def }) =>
        subtype!.endsWith('etRelOptions') &&
        sqlTree
          .nodesAs(sqlTree.itemsOf(def), 'DefElem')
          .some(({ defname, defnamespace }) => defname === name && defnamespace === undefined),
    );
}

/** Moves a table with its partitions, and returns when they have arrived. */
export async function alterPlacement(
  { relation, cmds, missing_ok }: pg.AlterTableStmt,
  ddl: Ddl,
): Promise<void> {
  const [{ subtype, def }, second] = sqlTree.nodesAs(cmds, 'AlterTableCmd') as [
    pg.AlterTableCmd,
    unknown,
  ];
  const options = optionsOf(sqlTree.itemsOf(def));
  if (second !== undefined || sqlTree.itemsOf(def).length > 1)
    throw sqlError('0A000', `the parameter "${name}" must be changed in a statement of its own`);
  const table = ddl.target(relation!, ['table', 'materialized view'], missing_ok);
  if (table === undefined) return;
  const isWhole =
    subtype === 'AT_ResetRelOptions'
      ? isWholeByDefault(table)
      : isWholeOption(options, table.shardKey)!;
  const { database, caller } = ddl.session;
  await database.store.setWhole(table, isWhole, { signal: caller.signal });
}
