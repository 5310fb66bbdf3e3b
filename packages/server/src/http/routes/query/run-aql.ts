import { normalizeStatement } from '@themisdb/aql';
import { runQuery, type ResultFormat, type Written } from '@themisdb/database';
import { auditOperation } from '../../../requests/pipeline.ts';
import type { RequestContext } from '../../routing/request-context.ts';

type Query = Parameters<typeof runQuery>[1];

/** Runs the query of a request, after its entry in the audit log if it needs one. */
export function runAql<Result>(
  ctx: RequestContext,
  query: Query,
  form: ResultFormat<Result>,
): Promise<Written<Result>> {
  if (ctx.services.config.audit.operations.length === 0) return runQuery(ctx.session, query, form);
  return audit(ctx, query).then(() => runQuery(ctx.session, query, form));
}

async function audit(ctx: RequestContext, query: Query): Promise<void> {
  const { queries } = ctx.services.database;
  await ctx.preparse(query.text);
  const { modifies, reads, writes } = queries.access(query);
  await auditOperation(ctx, modifies ? 'write' : 'read', () => ({
    statement: normalizeStatement(query.text),
    collections: [...new Set([...reads, ...writes])]
      .slice(0, 100)
      .map((name) => name.slice(0, 256)),
  }));
}
