import {
  moveOf,
  movesOfRange,
  runningJob,
  storedMove,
  type Job,
  type Manager,
  type Move,
  type StoredMove,
} from '@themisdb/cluster';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import type { Services } from '../routing/services.ts';

export const shardId: z.ZodString = z
  .string()
  .regex(/^shard[-_]0*[1-9]\d{0,8}$/, 'must be like shard-001')
  .meta({ description: 'Such as `shard-001`; `shard_001` is understood, too.' });
export const token: z.ZodString = z
  .string()
  .regex(/^(0x)?[0-9a-fA-F]{1,16}$/, 'must be 1 to 16 hexadecimal digits')
  .meta({
    description:
      'Hexadecimal digits; short ones are filled up, with 0 for `first` and f for `last`.',
  });

const rangeMove = z
  .object({ from: shardId, to: shardId, first: token, last: token })
  .meta({ id: 'RangeMove' });

const replicaMove = z
  .object({
    shard_id: shardId,
    type: z.enum(['add', 'add-learner', 'remove', 'replace']),
    id: z.int(),
    by: z.int().optional(),
  })
  .meta({ id: 'ReplicaMove' });

const progress = z
  .object({
    entities: z.int(),
    bytes: z.int(),
    done: z.number().meta({ description: 'Share of the tokens of the job, from 0 to 1.' }),
    left_ms: z.int().optional().meta({ description: 'For the job, at the rate so far.' }),
    bytes_per_second: z.int().optional().meta({ description: 'The rate so far.' }),
    is_held_back: z
      .boolean()
      .optional()
      .meta({ description: 'Whether it slows down because requests have become slow.' }),
  })
  .meta({ id: 'MoveProgress' });

const job = z
  .object({
    id: z.int(),
    type: z.enum(['rebalance', 'move', 'split', 'merge', 'undo']),
    state: z.enum(['running', 'paused', 'stuck', 'done', 'cancelled']),
    is_automatic: z.boolean(),
    order: z
      .object({
        operation_id: z.string(),
        operator_id: z.string(),
        cert_serial: z.string(),
        signature_b64: z.string(),
      })
      .optional()
      .meta({ description: 'The signature under it, in a secured cluster.' }),
    ranges: z.array(rangeMove),
    bytes_per_second: z.int().meta({ description: 'The rate limit.' }),
    created: z.string(),
    ended: z.string().optional(),
    progress,
    problem: z.string().optional(),
  })
  .meta({ id: 'Job' });

const suggestion = z
  .object({
    type: z.enum(['split', 'merge']),
    from: shardId,
    to: shardId.optional(),
    reason: z.string(),
  })
  .meta({ id: 'Suggestion' });

const balance = z
  .object({
    state: z.enum(['balanced', 'moving', 'paused', 'stuck']),
    ranges: z.array(rangeMove).meta({
      description:
        'Ranges of tokens on their way from shard to shard, the one that moves now first.',
    }),
    progress: progress.optional(),
    job: job.optional().meta({ description: 'The job that runs, or ran last.' }),
    replicas: z.array(replicaMove).meta({
      description: 'Changes of the nodes that hold each shard, the one being made first.',
    }),
    leaving: z.array(z.int()).meta({ description: 'Nodes that are being emptied.' }),
    unreachable: z
      .array(z.int())
      .optional()
      .meta({ description: 'Members that do not answer the manager.' }),
    problem: z.string().optional().meta({ description: 'Why the last step failed.' }),
    warning: z
      .string()
      .optional()
      .meta({ description: 'Names a node that stores more than its certificate allows.' }),
    suggestions: z.array(suggestion).meta({ description: 'What the load of the shards suggests.' }),
    metadata: z.object({ store: z.string(), is_usable: z.boolean() }).optional(),
  })
  .meta({ id: 'Balance' });

type Balance = z.infer<typeof balance>;

export const balanceSchema: z.ZodType = balance;
export const jobSchema: z.ZodType = job;

/** What moves between shards and nodes. It needs neither the metadata store nor a leader of every shard. */
export async function balanceOf({ cluster: { manager }, data }: Services): Promise<object> {
  if (manager === undefined)
    return { state: 'balanced', ranges: [], replicas: [], leaving: [], suggestions: [] };
  const [placing, noMetadata] = await Promise.all([
    manager.placer.status(),
    manager.checkMetadata(),
  ]);
  const { state, jobs, metadata, suggestions } = manager;
  const running = state && runningJob(state);
  const last = state?.jobs.at(-1);
  const problem = noMetadata ?? (running && jobs.duty.problem) ?? placing.problem;
  const isDone =
    running === undefined && placing.moves.length === 0 && placing.problem === undefined;
  const left = (running?.moves ?? []).flatMap((move) => movesOfRange(data.shardMap, moveOf(move)));
  return {
    state: state?.isPaused ? 'paused' : isDone ? 'balanced' : problem ? 'stuck' : 'moving',
    ranges: left.map((move) => rangeBody(storedMove(move))),
    progress: running && progressBody(manager, running),
    job: last && (jobBody(manager, last) as Balance['job']),
    replicas: placing.moves.map(replicaBody),
    leaving: [...placing.leaving],
    unreachable: [...placing.unreachable],
    problem,
    warning: placing.warning,
    suggestions: (running ? [] : suggestions).map(({ from, to, ...rest }) => {
      return { ...rest, from: shardName(from), to: to === undefined ? to : shardName(to) };
    }),
    metadata: { store: metadata.store.description, is_usable: noMetadata === undefined },
  } satisfies Balance;
}

export function jobBody(manager: Manager, given: Job): object {
  const { id, type, state, moves, createdMs, endedMs } = given;
  const isPaused = state === 'running' && manager.state?.isPaused === true;
  const problem = state === 'running' ? manager.jobs.duty.problem : undefined;
  return {
    id,
    type,
    state: isPaused ? 'paused' : problem === undefined ? state : 'stuck',
    is_automatic: given.isAutomatic,
    order: given.order,
    ranges: moves.map(rangeBody),
    bytes_per_second: given.bytesPerSecond,
    created: new Date(createdMs).toISOString(),
    ended: endedMs === undefined ? undefined : new Date(endedMs).toISOString(),
    progress: progressBody(manager, given),
    problem,
  } satisfies z.infer<typeof job>;
}

function progressBody({ jobs }: Manager, given: Job): z.infer<typeof progress> {
  const live = jobs.progressOf(given);
  const { entities, bytes, done } = live ?? given;
  return {
    entities,
    bytes,
    done,
    left_ms: live?.leftMs,
    bytes_per_second: live?.bytesPerSecond,
    is_held_back: live?.isHeldBack,
  };
}

export function rangeBody({ from, to, first, last }: StoredMove): Record<keyof StoredMove, string> {
  return { from: shardName(from), to: shardName(to), first, last };
}

export function shardOf(name: string): number {
  return Number(name.slice('shard-'.length));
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
