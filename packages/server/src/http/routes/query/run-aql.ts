import { highlight, normalizeStatement } from '@themisdb/aql';
import { runQuery, type ResultFormat, type Written } from '@themisdb/database';
import { auditOperation } from '../../../requests/pipeline.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { mayRoundNumbers, mustKeepQueryNumbers } from '../data/rounded-numbers.ts';

type Query = Parameters<typeof runQuery>[1];

/** Runs the query of a request, after its entry in the audit log if it needs one. */
export function runAql<Result>(
  ctx: RequestContext,
  query: Query,
  form: ResultFormat<Result>,
): Promise<Written<Result>> {
  const checks = [
    ...(ctx.services.config.audit.operations.length > 0 ? [audit] : []),
    ...(mayRoundNumbers(ctx) ? [mustKeepNumbers] : []),
  ];
  if (checks.length === 0) return runQuery(ctx.session, query, form);
  return (async () => {
    await ctx.preparse(query.text);
    for (const check of checks) await check(ctx, query);
    return runQuery(ctx.session, query, form);
  })();
}

async function mustKeepNumbers(ctx: RequestContext, query: Query): Promise<void> {
  const { queries } = ctx.services.database;
  if (!queries.modifies(query.text)) return;
  const literals = highlight(query.text)
    .filter((token) => token.class === 'number')
    .map(({ start, end }) => query.text.slice(start, end));
  await mustKeepQueryNumbers(ctx, queries.access(query).writes, literals);
}

async function audit(ctx: RequestContext, query: Query): Promise<void> {
  const { queries } = ctx.services.database;
  const { modifies, reads, writes } = queries.access(query);
  await auditOperation(ctx, modifies ? 'write' : 'read', () => ({
    statement: normalizeStatement(query.text),
    collections: [...new Set([...reads, ...writes])]
      .slice(0, 100)
      .map((name) => name.slice(0, 256)),
  }));
}
