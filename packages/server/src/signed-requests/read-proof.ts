import {
  invalidSignature,
  verifySignedRequest,
  type SignedRequest,
  type Trust,
} from '@themisdb/auth';
import {
  nodeChangeOf,
  rangeOfSubject,
  type SignedOperation,
  type Resharding,
} from '@themisdb/cluster';
import { themisError, type Capability } from '@themisdb/protocol';
import type { MemberChange } from '@themisdb/replication';
import { z } from 'zod';
import { shardId, shardOf, token } from './shard-fields.ts';
import { placementPath, placementRequest, policyOf } from './policy-fields.ts';

const signed = z.object({
  method: z.string(),
  target: z.string(),
  contentType: z.string(),
  body: z.string(),
  input: z.string(),
  signature: z.string(),
  certificate: z.string(),
});
const memberChange = z.union([
  z.object({ type: z.enum(['add', 'add-learner', 'remove']), id: z.int() }),
  z.object({ type: z.literal('replace'), id: z.int(), by: z.int() }),
]);
const newShard = z.object({ shard_id: shardId.optional(), empty: z.boolean().optional() });
const moves = z
  .object({
    from: shardId,
    to: shardId,
    first: token,
    last: token,
    namespace: z.string(),
    shard_key: z.string(),
    dry_run: z.literal(false),
  })
  .partial();
const tables = z.object({ namespace: z.string() });

const verbs = new Map<string, 'rebalance' | 'split' | 'merge'>([
  ['/api/admin/rebalance', 'rebalance'],
  ['/api/v1/reshard/split', 'split'],
  ['/api/v1/reshard/merge', 'merge'],
]);

export const capabilitiesFor: Readonly<Record<MemberChange['type'], readonly Capability[]>> = {
  add: ['add_shard'],
  'add-learner': ['add_shard'],
  demote: ['remove_shard'],
  remove: ['remove_shard'],
  replace: ['add_shard', 'remove_shard'],
};

/**
 * Serializes a signed request, so that it can be stored in the cluster state. Other nodes use it as
 * proof that an operator authorized the change.
 */
export function serializeSignedRequest(request: SignedRequest): string {
  return JSON.stringify(signed.parse(request));
}

/**
 * Verifies a serialized signed request that another node has presented as proof of authorization.
 * Returns the operation that the operator signed.
 *
 * @throws SIGNATURE_INVALID, CAPABILITY_DENIED
 */
export function verifySerializedRequest(proof: string, trust: Trust): SignedOperation {
  const request = parsed(signed, proof);
  const [path] = request.target.split('?', 1) as [string];
  const body = request.body.trim() || '{}';
  const verified = (needed: readonly Capability[]): string =>
    verifySignedRequest(request, needed, trust).nonce;
  if (request.method !== 'POST') throw unsupportedRequest();
  if (path === '/api/admin/members') {
    const { id: nodeId, ...change } = parsed(memberChange, body);
    return {
      id: verified(capabilitiesFor[change.type]),
      type: 'members',
      ...nodeChangeOf({ ...change, nodeId }),
    };
  }
  if (path === '/api/admin/shards') {
    const { shard_id: to, empty } = parsed(newShard, body);
    return {
      id: verified(capabilitiesToAddShard(empty)),
      type: 'add-shard',
      rebalances: empty !== true,
      to: to === undefined ? to : shardOf(to),
    };
  }
  const id = verified(['rebalance']);
  if (path === '/api/admin/rebalance/undo') return { id, type: 'undo' };
  if (path === placementPath)
    return {
      id,
      type: 'place',
      range: rangeOfSubject(policyOf(parsed(placementRequest, body)).subject),
    };
  for (const type of ['divide', 'gather'] as const)
    if (path === `/api/v1/reshard/${type}`) return { id, type, ...parsed(tables, body) };
  const verb = verbs.get(path);
  if (verb === undefined) throw unsupportedRequest();
  return { id, ...reshardingOf(verb, parsed(moves, body)) };
}

export function capabilitiesToAddShard(staysEmpty: boolean = false): readonly Capability[] {
  return staysEmpty ? ['add_shard'] : ['add_shard', 'rebalance'];
}

export const recoveryPath = '/api/admin/recover';
export const recoveryCapabilities: readonly Capability[] = ['remove_shard'];
const recovery = z.object({ lost: z.array(z.int()), dry_run: z.literal(false).optional() });

/**
 * Verifies a serialized signed request to recover from a lost majority, and returns the lost nodes.
 * @throws SIGNATURE_INVALID, CAPABILITY_DENIED
 */
export function verifyRecovery(proof: string, trust: Trust): readonly number[] {
  const request = parsed(signed, proof);
  if (request.method !== 'POST' || request.target.split('?', 1)[0] !== recoveryPath)
    throw unsupportedRequest();
  verifySignedRequest(request, recoveryCapabilities, trust);
  return parsed(recovery, request.body).lost;
}

function parsed<Shape>(schema: z.ZodType<Shape>, text: string): Shape {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    throw unsupportedRequest();
  }
}

function unsupportedRequest(): Error {
  return invalidSignature('it requests neither a move nor a change of nodes or shards');
}

/**
 * Converts the body of a resharding request into an operation.
 *
 * @throws MOVE_REFUSED if the source, target or range is invalid.
 */
export function reshardingOf(
  verb: 'rebalance' | 'split' | 'merge',
  body: Partial<
    Record<'from' | 'to' | 'first' | 'last' | 'namespace' | 'shard_key', string | undefined>
  >,
): Resharding {
  const { from, to, first = '0', last = 'f' } = body;
  if (verb !== 'rebalance')
    return {
      type: verb,
      from: shardOf(from ?? ''),
      to: to === undefined ? undefined : shardOf(to),
    };
  const name = body.namespace ?? body.shard_key;
  if (name !== undefined) {
    const others = [from, body.first, body.last, body.namespace && body.shard_key];
    if (to === undefined || others.some((each) => each !== undefined))
      throw themisError('MOVE_REFUSED', {
        message: 'a tenant moves by its name: give either namespace or shard_key, and to',
      });
    const type = body.namespace === undefined ? 'shard_key' : 'namespace';
    return {
      type: 'move',
      from: undefined,
      to: shardOf(to),
      range: rangeOfSubject({ type, name }),
    };
  }
  if ((from ?? to ?? body.first ?? body.last) === undefined) return { type: 'rebalance' };
  if (from === undefined || to === undefined)
    throw themisError('MOVE_REFUSED', {
      message: 'a range moves from one shard to another: give both from and to',
    });
  const range = { start: tokenOf(first, '0'), end: tokenOf(last, 'f') + 1n };
  if (range.start >= range.end)
    throw themisError('MOVE_REFUSED', {
      message: `the range is reversed: first ${first} is above last ${last}`,
    });
  return { type: 'move', from: shardOf(from), to: shardOf(to), range };
}

/**
 * Parses a position on the hash ring from hexadecimal digits. A shorter text is padded to 16 digits with
 * `fill`.
 */
function tokenOf(text: string, fill: '0' | 'f'): bigint {
  return BigInt(`0x${text.replace(/^0x/i, '').padEnd(16, fill)}`);
}
