import { themisError } from '@themisdb/protocol';
import type { ReadMode } from '@themisdb/replication';
import { tryTimestamp } from '@themisdb/storage';
import type { RequestContext } from './request-context.ts';

const strong: ReadMode = { type: 'strong' };
const strongOnly: Freshness = [strong];
const boundedDefaultMs = 5000;
const boundedMax = 86_400_000;

export const consistencyLevels =
  'strong, bounded, bounded=<milliseconds>, eventual, at-least=<X-Themis-Commit-Token>';

/** The conditions that must all hold before a read runs. An empty list means no wait. */
export type Freshness = readonly ReadMode[];

/**
 * Determines how fresh a read must be. The level comes from the body option `consistency` or else from
 * X-Themis-Consistency; X-Themis-Commit-Token adds a lower bound. The default is `strong`, which sees
 * every commit.
 *
 * @throws BAD_REQUEST for an invalid header, INVALID_FIELD for an invalid body option.
 */
export function freshnessOf(
  ctx: Pick<RequestContext, 'header'>,
  inBody: string | undefined,
): Freshness {
  const text = inBody ?? ctx.header('x-themis-consistency');
  const token = tokenIn(ctx.header('x-themis-commit-token'));
  if (text === undefined) return token === undefined ? strongOnly : [token];
  const level = levelOf(text, inBody === undefined ? 'header' : 'body');
  if (level.type === 'strong') return strongOnly;
  const modes = token === undefined ? [level] : [level, token];
  return modes.filter(({ type }) => type !== 'eventual');
}

function tokenIn(text: string | undefined): ReadMode | undefined {
  if (text === undefined) return undefined;
  const timestamp = /^[0-9a-f]{16}$/.test(text) ? tryTimestamp(text) : undefined;
  if (timestamp !== undefined) return { type: 'atLeast', timestamp };
  throw themisError('BAD_REQUEST', {
    message: `X-Themis-Commit-Token is ${JSON.stringify(text.slice(0, 100))}; it must be the X-Themis-Commit-Token of an earlier response, 16 hexadecimal digits`,
    details: { header: 'X-Themis-Commit-Token' },
  });
}

function levelOf(text: string, source: 'header' | 'body'): ReadMode {
  if (text === 'strong') return strong;
  if (text === 'eventual') return { type: 'eventual' };
  const lag = /^bounded(?:=(\d{1,8}))?$/.exec(text);
  if (lag !== null) {
    const maxLagMs = lag[1] === undefined ? boundedDefaultMs : Number(lag[1]);
    if (maxLagMs <= boundedMax) return { type: 'bounded', maxLagMs };
  }
  // The second spelling is the one /v1/execute has had since its first version.
  const token = /^at-least=([0-9a-f]{16})$|^atLeast\(([0-9a-f]{16})\)$/.exec(text);
  const timestamp = token === null ? undefined : tryTimestamp((token[1] ?? token[2])!);
  if (timestamp !== undefined) return { type: 'atLeast', timestamp };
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
