import { themisError } from '@themisdb/protocol';
import { tryTimestamp, type Consistency, type Timestamp } from '@themisdb/storage';
import type { RequestContext } from './request-context.ts';

const boundedDefaultMs = 5000;
const boundedMax = 86_400_000;

export const consistencyLevels =
  'strong, strict, bounded, bounded=<milliseconds>, eventual, at-least=<X-Themis-Commit-Token>';

/**
 * Determines the consistency of a read. The level comes from the body option `consistency` or else from
 * X-Themis-Consistency, and X-Themis-Commit-Token adds a lower bound. The default is `strong`, which sees
 * every acknowledged write.
 *
 * @throws BAD_REQUEST for an invalid header, INVALID_FIELD for an invalid body option.
 */
export function readConsistency(
  ctx: Pick<RequestContext, 'header' | 'arrivedMs'>,
  inBody: string | undefined,
): Consistency {
  const { arrivedMs } = ctx;
  const text = inBody ?? ctx.header('x-themis-consistency');
  const after = commitTokenOf(ctx);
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
  if (text === 'strong') return { maxLagMs: 0 };
  if (text === 'strict') return { maxLagMs: 0, isStrict: true };
  if (text === 'eventual') return { maxLagMs: Infinity };
  const lag = /^bounded(?:=(\d{1,8}))?$/.exec(text);
  if (lag !== null) {
    const maxLagMs = lag[1] === undefined ? boundedDefaultMs : Number(lag[1]);
    if (maxLagMs <= boundedMax) return { maxLagMs };
  }
  // `atLeast(token)` is also accepted, for compatibility with the first version of /v1/execute.
  const token = /^at-least=([0-9a-f]{16})$|^atLeast\(([0-9a-f]{16})\)$/.exec(text);
  const timestamp = token === null ? undefined : tryTimestamp((token[1] ?? token[2])!);
  if (timestamp !== undefined) return { maxLagMs: Infinity, after: timestamp };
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
