import { isThemisError, type Value } from '@themisdb/base';
import { findNamed, type CollectionInfo } from '@themisdb/catalog';
import {
  hasRoundedNumber,
  jsonColumnsOf,
  mayHaveLongNumber,
  mustKeepNumbersIn,
  resolveReference,
} from '@themisdb/database';
import { parseJson } from '@themisdb/protocol';
import { sqlError } from '@themisdb/sql';
import type { RequestContext } from '../../routing/request-context.ts';

/** An entity with its reference, or with the name of its collection. */
type Written = readonly [place: string, entity: unknown];

/**
 * Returns a promise only if the body has a long number, and writes to a table with columns of JSON.
 *
 * @param writtenIn Selects the entities from the body.
 * @throws 22003
 */
export function mustKeepJsonNumbers<Body>(
  ctx: RequestContext,
  body: Body,
  writtenIn: (body: Body) => readonly Written[],
): Promise<void> | undefined {
  const bytes = ctx.received!;
  if (!mayHaveLongNumber(bytes)) return undefined;
  const columns = writtenIn(body).map(([place]) => jsonColumnsOf(tableOf(ctx, place)));
  if (columns.every((each) => each.length === 0)) return undefined;
  return (async () => {
    const exact = await ctx.parse(bytes, { ...ctx.services.jsonLimits, keepsDigits: true });
    for (const [i, [, entity]] of writtenIn(exact as Body).entries())
      mustKeepNumbersIn(columns[i]!, entity as Value);
  })();
}

/** Whether `mustKeepQueryNumbers` has anything to check. */
export function mayRoundNumbers({ received }: RequestContext): boolean {
  return received !== undefined && mayHaveLongNumber(received);
}

/**
 * The numbers of AQL and GraphQL are doubles, and a query can move any of them into any column that it writes.
 *
 * @param written The names of the collections.
 * @param literals The numbers in the text of the query.
 * @throws 22003
 */
export async function mustKeepQueryNumbers(
  ctx: RequestContext,
  written: readonly string[],
  literals: readonly string[],
): Promise<void> {
  const [column] = written.flatMap((name) => jsonColumnsOf(tableOf(ctx, name)));
  if (column === undefined) return;
  const limits = { ...ctx.services.jsonLimits, keepsDigits: true };
  const numbers = literals
    .map((text) => text.replace(/^0*(?=\.)/, '0'))
    .filter((text) => /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text))
    .map((text) => parseJson(text, limits));
  if (hasRoundedNumber([(await ctx.parse(ctx.received!, limits)) as Value, ...numbers]))
    throw sqlError(
      '22003',
      `a number has more digits than this query could store in column "${column.name}"`,
      { hint: 'Write it with SQL, send it as a string, or round it to 15 digits.' },
    );
}

function tableOf(
  { session, namespace }: RequestContext,
  place: string,
): CollectionInfo | undefined {
  const { catalog } = session;
  try {
    return (
      findNamed(place, (each) => catalog.find(namespace, each)) ??
      resolveReference(catalog, namespace, place).collection
    );
  } catch (error) {
    // The write reports it.
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
