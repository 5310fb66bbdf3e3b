import { isThemisError } from '@themisdb/base';
import type { Coordinator, RangeMove, SplitNodes } from '@themisdb/coordinator';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { CopyReport, CopyRequest } from '@themisdb/storage';
import { moveRefused } from '../state/errors.ts';
import { pollIntervalMs, type ManagerContext } from './context.ts';

/**
 * A split in place needs all replicas of its target, so it waits this long for a node that is restarting. After that,
 * the range is moved in small transactions, which need only a majority.
 */
const absenceMsMax = 15_000;

/** The JSON form of a `CopyRequest`, with tokens and timestamps as decimal strings. */
interface CopyCall {
  readonly from: number;
  readonly to: number;
  readonly range: readonly [start: string, end: string];
  readonly bytes: number;
  readonly sealFor: readonly [id: string, timestamp: string] | undefined;
}

/** Connects an in-place split to the nodes that hold its target shard. */
export function splitNodesOf(
  { env, nodes, ranges, survey }: ManagerContext,
  { from, to }: RangeMove,
  signal: AbortSignal,
): SplitNodes {
  return {
    async members() {
      const { voters, learners } = (await survey()).placedShard(to);
      return [...voters, ...learners];
    },
    async copy(node, request) {
      if (node === nodes.nodeId) return ranges.moves.copyForSplit(from, to, request);
      const { range, bytes, sealFor } = request;
      const call: CopyCall = {
        from,
        to,
        range: [String(range.start), String(range.end)],
        bytes,
        sealFor: sealFor && [sealFor.id, String(sealFor.timestamp)],
      };
      const endMs = env.clock.monotonicMs() + absenceMsMax;
      for (;;) {
        try {
          return await nodes.copyForSplitAt<CopyReport>(node, call);
        } catch (error) {
          if (!isThemisError(error) || ['WRITE_CONFLICT', 'DISK_FULL'].includes(error.code))
            throw error;
          const reason = `node ${node} cannot copy its replica of ${shardName(from)}: ${error.message}`;
          // The range is locked while the copies are sealed, so that step must not wait.
          if (sealFor !== undefined) throw themisError('WRITE_CONFLICT', { message: reason });
          if (env.clock.monotonicMs() > endMs) return { type: 'impossible', reason };
          await env.timers.sleep(pollIntervalMs, signal);
        }
      }
    },
  };
}

/** Handles a call that `splitNodesOf` has sent. */
export function handleCopyCall(
  ranges: Pick<Coordinator, 'moves'> | undefined,
  body: unknown,
): Promise<CopyReport> {
  const { from, to, request } = decodeCall(body);
  if (ranges === undefined) throw moveRefused('this node has no manager');
  return ranges.moves.copyForSplit(from, to, request);
}

function decodeCall(
  body: unknown,
): Pick<CopyCall, 'from' | 'to'> & { readonly request: CopyRequest } {
  try {
    const {
      from,
      to,
      range: [start, end],
      bytes,
      sealFor: seal,
    } = body as CopyCall;
    const range = { start: BigInt(start), end: BigInt(end) };
    const sealFor = seal && { id: String(seal[0]), timestamp: BigInt(seal[1]) };
    return { from, to, request: { range, bytes: Number(bytes), sealFor } };
  } catch (cause) {
    throw themisError('PROTOCOL_ERROR', {
      message: 'the request to copy a shard is not valid',
      cause,
    });
  }
}
