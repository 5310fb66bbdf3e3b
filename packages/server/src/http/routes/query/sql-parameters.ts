import { z } from 'zod';
import type { Awaitable } from '@themisdb/base';
import type { RequestContext } from '../../routing/request-context.ts';

export const parameterTypes: z.ZodType<string[] | null | undefined> = z
  .array(z.string().max(100))
  .nullish()
  .meta({
    description:
      'For SQL: the built-in type of each parameter, such as `numeric` or `integer[]`, or `unknown` to let the statement decide. With this field, a string is also the text of a `bytea`, and not its hexadecimal digits.',
  });

/**
 * Parses the body again, so that the numbers in SQL parameters have all their digits, as 19.90 has. The usual parse rounds
 * them to doubles. Returns undefined if that has lost nothing.
 */
export function bodyWithAllDigits<Body>(
  ctx: RequestContext,
  params: readonly unknown[],
): Awaitable<Body | undefined> {
  const body = ctx.received!;
  if (params.every((value) => typeof value === 'string') || !mayHaveFraction(body))
    return undefined;
  return ctx.parse(body, { ...ctx.services.jsonLimits, keepsDigits: true }) as Awaitable<Body>;
}

/** Looks for a digit before a point or an exponent. */
function mayHaveFraction(body: Uint8Array): boolean {
  for (let i = 1; i < body.length; i++) {
    const isMark = body[i] === 0x2e || (body[i]! | 0x20) === 0x65;
    if (isMark && body[i - 1]! >= 0x30 && body[i - 1]! <= 0x39) return true;
  }
  return false;
}
