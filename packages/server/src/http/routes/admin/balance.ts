import type { JobSummary } from '@themisdb/protocol';
import {
  type Suggestion,
  moveOf,
  movesOfRange,
  runningJob,
  storedMove,
  type Job,
  type Manager,
  type Move,
  type StoredMove,
} from '@themisdb/cluster';
import { tokenText, shardName } from '@themisdb/sharding';
import { z } from 'zod';
import { lostMajorityOf } from '../../routing/manager.ts';
import { shardId, token } from '../../../signed-requests/shard-fields.ts';
import { observesAll, problemFor } from '../../../requests/monitoring.ts';
import type { ClientRequest } from '../../../requests/pipeline.ts';

const rangeMove = z
  .object({ from: shardId, to: shardId, first: token, last: token })
  .meta({ id: 'RangeMove' });

const replicaMove = z
  .object({
    shard_id: shardId,
    type: z.enum(['add', 'add-learner', 'demote', 'remove', 'replace']),
    id: z.int(),
    by: z.int().optional(),
  })
  .meta({ id: 'ReplicaMove' });

const progress = z
  .object({
    entities: z.int(),
    bytes: z.int(),
    done: z.number().meta({
      description: 'The fraction of the ring tokens that the job has moved, from 0 to 1.',
    }),
    remaining_ms: z
      .int()
      .optional()
      .meta({ description: 'Estimated time until the job finishes.' }),
    bytes_per_second: z.int().optional().meta({ description: 'The average rate so far.' }),
    is_throttled: z
      .boolean()
      .optional()
      .meta({ description: 'Whether the job is throttled because request latency has risen.' }),
  })
  .meta({ id: 'MoveProgress' });

const job = z
  .object({
    id: z.int(),
    type: z.enum(['rebalance', 'move', 'split', 'merge', 'divide', 'gather', 'undo']),
    state: z.enum(['running', 'paused', 'stuck', 'done', 'cancelled']),
    is_automatic: z.boolean(),
    signed_request: z
      .object({
        operation_id: z.string(),
        operator_id: z.string(),
        cert_serial: z.string(),
        signature_b64: z.string(),
      })
      .optional()
      .meta({ description: 'The signed request that started the job, in a secured cluster.' }),
    ranges: z.array(rangeMove),
    tables: z.array(z.string()).optional().meta({
      description:
        'The tables that move, as `namespace/name`, if the caller observes all namespaces.',
    }),
    bytes_per_second: z.int().meta({ description: 'The rate limit.' }),
    created: z.string(),
    ended: z.string().optional(),
    progress,
    problem: z.string().optional(),
  })
  .meta({ id: 'Job' });

const suggestion = z
  .object({
    type: z.enum(['split', 'merge', 'move', 'divide', 'gather']),
    from: shardId,
    to: shardId.optional(),
    reason: z.string(),
    command: z.string().optional().meta({
      description:
        'The command that follows the suggestion. It names a table only to a caller who observes all namespaces.',
    }),
  })
  .meta({ id: 'Suggestion' });

const balance = z
  .object({
    status: z
      .literal('rebalancing started')
      .optional()
      .meta({ description: 'In the response to a request that starts moves.' }),
    state: z.enum(['balanced', 'moving', 'paused', 'stuck']),
    ranges: z.array(rangeMove).meta({
      description: 'Token ranges that are moving between shards, starting with the current one.',
    }),
    progress: progress.optional(),
    job: job.optional().meta({ description: 'The running or most recent job.' }),
    replicas: z.array(replicaMove).meta({
      description: 'Replica moves between nodes, starting with the current one.',
    }),
    replica_progress: z
      .object({
        bytes: z.number(),
        total_bytes: z.number(),
        bytes_per_second: z.int(),
        remaining_ms: z.int().optional(),
      })
      .optional()
      .meta({
        description: 'The estimated progress of the replica moves, if they copy large shards.',
      }),
    leaving: z.array(z.int()).meta({ description: 'Nodes that are being drained.' }),
    unreachable: z
      .array(z.int())
      .optional()
      .meta({ description: 'Members that the manager cannot reach.' }),
    problem: z.string().optional().meta({ description: 'Why the last step failed.' }),
    warning: z
      .string()
      .optional()
      .meta({ description: 'Names a node that stores more than its certificate allows.' }),
    suggestions: z
      .array(suggestion)
      .meta({ description: 'Suggested changes, based on the load of the shards.' }),
    busy_leader: z
      .object({ shard_id: shardId, writes_per_second: z.int() })
      .optional()
      .meta({ description: 'The shard whose leader takes most of the writes, if they are many.' }),
    metadata: z.object({ store: z.string(), is_usable: z.boolean() }).optional(),
  })
  .meta({ id: 'Balance' });

/** The fields of a job that other routes read. */
export interface JobBody extends Pick<JobSummary, 'state' | 'is_automatic' | 'created'> {
  readonly id: number;
  readonly type: Job['type'];
  readonly ranges: readonly { readonly from: string; readonly to: string }[];
  readonly tables?: readonly string[] | undefined;
  readonly progress: { readonly done: number; readonly entities: number };
}

type Balance = z.infer<typeof balance>;

export const balanceSchema: z.ZodType = balance;

/**
 * Reports the range and replica moves in progress. Works without the metadata store and without a leader
 * for every shard.
 *
 * @param hasUsedMetadata Whether the request has just used that store, which then needs no check.
 */
export async function balanceOf(request: ClientRequest, hasUsedMetadata = false): Promise<object> {
  const { cluster, data } = request.services;
  const { manager } = cluster;
  if (manager === undefined)
    return { state: 'balanced', ranges: [], replicas: [], leaving: [], suggestions: [] };
  const noMajority = lostMajorityOf(cluster);
  if (noMajority !== undefined)
    return {
      state: 'stuck',
      problem: noMajority,
      ranges: [],
      replicas: [],
      leaving: [],
      suggestions: [],
    };
  const [placing, noMetadata] = await Promise.all([
    manager.placer.status(),
    hasUsedMetadata ? undefined : manager.checkMetadata(),
  ]);
  const { state, jobs, metadata, suggestions, busyLeader } = manager;
  const running = state && runningJob(state);
  const last = state?.jobs.at(-1);
  const problem = noMetadata ?? (running && jobs.task.problem) ?? placing.problem;
  const warning = manager.warning ?? placing.warning;
  const isDone =
    running === undefined &&
    placing.moves.length + placing.joining.length === 0 &&
    placing.problem === undefined;
  const left = (running?.moves ?? []).flatMap((move) => movesOfRange(data.shardMap, moveOf(move)));
  return {
    state: state?.isPaused ? 'paused' : isDone ? 'balanced' : problem ? 'stuck' : 'moving',
    ranges: left.map((move) => rangeBody(storedMove(move))),
    progress: running && progressBody(manager, running),
    job: last && (jobBody(request, manager, last) as Balance['job']),
    replicas: placing.moves.map(replicaBody),
    replica_progress: placing.progress && {
      bytes: placing.progress.bytes,
      total_bytes: placing.progress.totalBytes,
      bytes_per_second: placing.progress.bytesPerSecond,
      remaining_ms: placing.progress.leftMs,
    },
    leaving: [...placing.leaving],
    unreachable: [...placing.unreachable],
    problem: problem && problemFor(request, problem),
    warning: warning && problemFor(request, warning),
    suggestions: (running ? [] : suggestions).map((each) => suggestionBody(request, each)),
    busy_leader: busyLeader && {
      shard_id: shardName(busyLeader.shard),
      writes_per_second: busyLeader.writesPerSecond,
    },
    metadata: { store: metadata.store.description, is_usable: noMetadata === undefined },
  } satisfies Balance;
}

function suggestionBody(request: ClientRequest, given: Suggestion): z.infer<typeof suggestion> {
  const { type, reason } = given;
  const [from, to] = [
    shardName(given.from),
    given.to === undefined ? undefined : shardName(given.to),
  ];
  const flags =
    'namespace' in given
      ? { namespace: given.namespace, table: given.table }
      : {
          from,
          to,
          'token-range':
            'range' in given
              ? `${tokenText(given.range.start)}:${tokenText(given.range.end - 1n)}`
              : undefined,
        };
  const words = Object.entries(flags).flatMap(([name, value]) =>
    value === undefined ? [] : `--${name} ${value}`,
  );
  const command = ['themisdb rebalance', ...(type === 'move' ? [] : [type]), ...words].join(' ');
  return {
    type,
    from,
    to,
    reason,
    command: 'namespace' in given && !observesAll(request) ? undefined : command,
  };
}

export function jobBody(request: ClientRequest, manager: Manager, given: Job): JobBody {
  const { id, type, state, moves, createdMs, endedMs } = given;
  const isPaused = state === 'running' && manager.state?.isPaused === true;
  const problem = state === 'running' ? manager.jobs.task.problem : undefined;
  const body: z.infer<typeof job> = {
    id,
    type,
    state: isPaused ? 'paused' : problem === undefined ? state : 'stuck',
    is_automatic: given.isAutomatic,
    signed_request: given.order,
    ranges: moves.map(rangeBody),
    tables: observesAll(request) ? given.tables?.map(({ name }) => name) : undefined,
    bytes_per_second: given.bytesPerSecond,
    created: new Date(createdMs).toISOString(),
    ended: endedMs === undefined ? undefined : new Date(endedMs).toISOString(),
    progress: progressBody(manager, given),
    problem: problem && problemFor(request, problem),
  };
  return body;
}

function progressBody({ jobs }: Manager, given: Job): z.infer<typeof progress> {
  const live = jobs.progressOf(given);
  const { entities, bytes, done } = live ?? given;
  return {
    entities,
    bytes,
    done,
    remaining_ms: live?.leftMs,
    bytes_per_second: live?.bytesPerSecond,
    is_throttled: live?.isHeldBack,
  };
}

export function rangeBody({ from, to, first, last }: StoredMove): Record<keyof StoredMove, string> {
  return { from: shardName(from), to: shardName(to), first, last };
}

function replicaBody({ shard, change }: Move): z.infer<typeof replicaMove> {
  const { type, nodeId } = change;
  return {
    shard_id: shardName(shard),
    type,
    id: nodeId,
    ...(type === 'replace' ? { by: change.by } : {}),
  };
}
