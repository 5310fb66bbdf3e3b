import { tryConsistencyLevel } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { tryTimestamp, type Consistency, type Timestamp } from '@themisdb/storage';
import type { RequestContext } from './request-context.ts';

export const consistencyLevels =
  'strong, strict, bounded, bounded=<milliseconds>, eventual, at-least=<X-Themis-Commit-Token>';

/**
 * Determines the consistency of a read. The level comes from the body option `consistency` or else from
 * X-Themis-Consistency, and X-Themis-Commit-Token adds a lower bound. The default is `strong`, which sees
 * every acknowledged write.
 *
 * A request with an idempotency key was sent as a possible write, whose token only orders its commit. That token must
 * neither weaken the default level nor make a weak read wait.
 *
 * @throws BAD_REQUEST for an invalid header, INVALID_FIELD for an invalid body option.
 */
export function readConsistency(
  ctx: Pick<RequestContext, 'header' | 'arrivedMs' | 'isKeyed'>,
  inBody: string | undefined,
): Consistency {
  const { arrivedMs } = ctx;
  const text = inBody ?? ctx.header('x-themis-consistency');
  const after = ctx.isKeyed ? undefined : commitTokenOf(ctx);
  if (text === undefined) return { arrivedMs, after, maxLagMs: after === undefined ? 0 : Infinity };
  const level = levelOf(text, inBody === undefined ? 'header' : 'body');
  return { arrivedMs, ...level, after: (level.after ?? 0n) > (after ?? 0n) ? level.after : after };
}

/** Returns the commit token of the request. @throws BAD_REQUEST if it is malformed. */
export function commitTokenOf(ctx: Pick<RequestContext, 'header'>): Timestamp | undefined {
  const text = ctx.header('x-themis-commit-token');
  if (text === undefined) return undefined;
  const timestamp = /^[0-9a-f]{16}$/.test(text) ? tryTimestamp(text) : undefined;
  if (timestamp !== undefined) return timestamp;
  throw themisError('BAD_REQUEST', {
    message: `X-Themis-Commit-Token is ${JSON.stringify(text.slice(0, 100))}; it must be the X-Themis-Commit-Token of an earlier response, 16 hexadecimal digits`,
    details: { header: 'X-Themis-Commit-Token' },
  });
}

function levelOf(text: string, source: 'header' | 'body'): Consistency {
  const level = tryConsistencyLevel(text);
  if (level !== undefined) return level;
  throw source === 'header'
    ? themisError('BAD_REQUEST', {
        message: `X-Themis-Consistency is ${JSON.stringify(text.slice(0, 100))}; allowed: ${consistencyLevels}`,
        details: { header: 'X-Themis-Consistency' },
      })
    : themisError('INVALID_FIELD', {
        message: `body field consistency is ${JSON.stringify(text.slice(0, 100))}; allowed: ${consistencyLevels}`,
        details: { path: ['consistency'] },
      });
}
