// What a signed token that is restricted to given queries may send. Like the list for browsers, this denies by default.
import { isGranted, type SentQuery } from '@themisdb/auth';
import { allowedForBrowsers, type QueryGrant } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { RequestContext } from './request-context.ts';
import type { Route } from './route.ts';

/** The fields that cannot change which rows a query reads, as `search_path` or `asOf` would. */
const harmless: Readonly<Record<'fields' | 'options', readonly string[]>> = {
  fields: [
    'query',
    'language',
    'params',
    'types',
    'notation',
    'options',
    'id',
    'refresh_ms',
    'after',
  ],
  options: ['batchSize', 'maxRuntimeMs', 'consistency', 'signedZeros'],
};

type Body = SentQuery & { readonly subscribe?: readonly SentQuery[]; readonly options?: object };

function restricted(what: string): Error {
  return themisError('PERMISSION_DENIED', {
    message: `the token is restricted to given queries, and does not allow ${what}`,
    details: { sqlstate: '42501' },
  });
}

/** @throws PERMISSION_DENIED */
export function mustBeRouteOfQueries({ method, path }: Route, ctx: RequestContext): void {
  if (!allowedForBrowsers.restrictedRoutes.has(`${method} ${path}`))
    throw restricted(`${method} ${path}`);
  if (ctx.header('x-themis-transaction') !== undefined) throw restricted('a transaction');
}

/** Call this once the body is validated, and before its queries are parsed. @throws PERMISSION_DENIED */
export async function mustHaveGrantedQueries(
  grants: readonly QueryGrant[],
  { path }: Route,
  ctx: RequestContext,
): Promise<void> {
  const isLive = path.startsWith('/live');
  if (!isLive && !path.startsWith('/query/')) return;
  // The parser marks exact numbers with this character, so an object that has it could pass for such a number.
  if (hasEscapedNul(Buffer.from(ctx.received!))) throw restricted('the character U+0000');
  const limits = { ...ctx.services.jsonLimits, keepsDigits: true };
  const body = (await ctx.parse(ctx.received!, limits)) as unknown as Body;
  const language = path === '/query/sql' ? 'sql' : 'aql';
  const slice = ctx.session.timeSlice();
  for (const sent of isLive ? (body.subscribe ?? []) : [{ ...body, language } as const]) {
    const other =
      Object.keys(sent).find((name) => !harmless.fields.includes(name)) ??
      Object.keys(body.options ?? {}).find((name) => !harmless.options.includes(name));
    if (other !== undefined) throw restricted(`the field ${other}`);
    if (!isGranted(grants, sent)) throw restricted('this text with these parameters');
    await slice.next();
  }
}

/** Escaped backslashes are removed first, because they begin no further escape. */
function hasEscapedNul(json: Buffer): boolean {
  return json.includes('\\u0000') && json.toString().replaceAll('\\\\', '').includes('\\u0000');
}
