import type { Consistency } from '@themisdb/storage';
import { tryCommitToken } from './commit-token.ts';

const boundedDefaultMs = 5000;
const boundedMax = 86_400_000;

/**
 * Parses the name of a consistency level, such as `strong` or `bounded=500`.
 * @throws INVALID_FIELD if it has a commit token of another cluster than `clusterUuid`.
 */
export function tryConsistencyLevel(text: string, clusterUuid?: string): Consistency | undefined {
  if (text === 'strong') return { maxLagMs: 0 };
  if (text === 'strict') return { maxLagMs: 0, isStrict: true };
  if (text === 'eventual') return { maxLagMs: Infinity };
  const lag = /^bounded(?:=(\d{1,8}))?$/.exec(text);
  if (lag !== null) {
    const maxLagMs = lag[1] === undefined ? boundedDefaultMs : Number(lag[1]);
    if (maxLagMs <= boundedMax) return { maxLagMs };
  }
  const token = /^at-least=(.*)$/.exec(text);
  const timestamp = token === null ? undefined : tryCommitToken(token[1]!, clusterUuid);
  return timestamp === undefined ? undefined : { maxLagMs: Infinity, after: timestamp };
}
