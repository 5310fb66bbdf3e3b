// A text of ALTER TABLE statements that begins with a rewrite runs as one statement. Its tables are therefore copied while
// they are written, and switch together. See `OnlineRewrites`.
import { sqlTree } from '@themisdb/planner';
import type { pg } from '@themisdb/sql';
import { changesPlacement } from '../ddl/tables/placement.ts';
import type { SessionStatement } from '../statement/portal.ts';
import type { AdHocStatement } from '../statement/statement-cache.ts';
import type { StatementResult } from '../statement/statement.ts';
import type { SqlSession } from './session.ts';

const rewritingOptions = ['shard_key', 'encryption'];

function mayRewrite({ subtype, def }: pg.AlterTableCmd): boolean {
  if (subtype !== 'AT_SetRelOptions') return subtype === 'AT_AlterColumnType';
  return sqlTree
    .nodesAs(sqlTree.itemsOf(def), 'DefElem')
    .some(({ defname }) => rewritingOptions.includes(defname!));
}

export function areJointRewrites({ block }: SqlSession, all: readonly AdHocStatement[]): boolean {
  if (all.length < 2 || block.isExplicit || block.hasBegun) return false;
  const changeOf = ({ tree }: AdHocStatement): pg.AlterTableStmt | undefined =>
    sqlTree.nodeAs(tree, 'AlterTableStmt');
  return (
    sqlTree.nodesAs(changeOf(all[0]!)?.cmds, 'AlterTableCmd').some(mayRewrite) &&
    all.map(changeOf).every((each) => each?.objtype === 'OBJECT_TABLE' && !changesPlacement(each))
  );
}

/** Prepares statements that `areJointRewrites` as one. Each has a statement timeout of its own. */
export async function joinRewrites(
  session: SqlSession,
  text: string,
  all: readonly AdHocStatement[],
): Promise<SessionStatement> {
  const parts: SessionStatement[] = [];
  for (const i of all.keys()) parts.push(await session.preparer.prepareAdHoc(text, all, i));
  const [first, ...others] = parts as [SessionStatement, ...SessionStatement[]];
  const execute: SessionStatement['prepared']['execute'] = async (params, options) => {
    let result: StatementResult = await first.prepared.execute(params, options);
    for (const { prepared } of others) {
      session.timeout.restart();
      result = await prepared.execute(params, options);
    }
    return result;
  };
  const joined = others.map(({ parsed }) => parsed!);
  return { ...first, joined, prepared: { ...first.prepared, execute } };
}
