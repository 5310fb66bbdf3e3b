/**
 * Statement shipping: an autocommit statement whose data is placed in another region runs on the leader of that data,
 * so that its client waits for one round trip, however many reads the statement makes.
 *
 * 1. The statement starts on the node of its connection. Its first read, or its first draw from a co-located sequence,
 *    shows the shard, and is interrupted, unless the statement has already sent a notice or used its session.
 * 2. The node sends the text, the parameters, the settings and the sequence values that step 1 has drawn.
 * 3. The leader runs the statement in a session of its own (`runShipped`). Its commit is the commit point.
 * 4. If the leader declines, the statement runs on the node of its connection after all, with the sequence values
 *    that were drawn for it.
 *
 * The cancellation of a write is passed on to the leader, whose response tells whether it came in time.
 * If the response to a write is lost, the client gets UNKNOWN_OUTCOME, as for a lost response to a commit.
 *
 * Invariants:
 * S1. A statement that was declined has committed nothing.
 * S2. A shipped statement changes no state of its session but `currval`, and sees only the state that was sent.
 */
import { throwIfAborted, type Awaitable, type Numeric, type Value } from '@themisdb/base';
import { Values } from '@themisdb/columnar';
import { themisError } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import { decodeVectors, encodeVectors } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Portal } from './portal.ts';
import { fixedRows, type SqlRow } from './statement.ts';
import { isPortableFunction } from '../system-catalog/functions/define-function.ts';
import type { BlockOwner } from './transaction-block.ts';

export interface ShippedStatement<Bytes = Uint8Array> {
  readonly text: string;
  readonly isWrite: boolean;
  readonly typeOids: readonly number[];
  /** See `PreparedStatement.portableSignature`. */
  readonly signature: string;
  /** The parameters and the sequence values, from `packValues`. */
  readonly values: Bytes;
  readonly settings: readonly (readonly [string, string])[];
  readonly user: string;
  /** See `SessionRoles.isTrusted`. */
  readonly isTrusted: boolean;
  readonly databaseName: string;
}

export interface ShippedResult<Bytes = Uint8Array> {
  /** Missing if the statement has failed or was declined. */
  readonly commandTag?: string;
  readonly error?: Error | undefined;
  /** The rows, the results of `currval`, the sequence of `lastval`, and the draws of a declined statement, from `packValues`. */
  readonly values: Bytes;
}

/** Resolves with undefined if the statement has had no effect, and should run on this node. */
export type Ship = (
  node: number,
  statement: ShippedStatement,
  signal: AbortSignal,
) => Promise<ShippedResult | undefined>;

/** The limit for a statement with its parameters, and for its result. Each is one message. */
export const shippedBytesMax: number = 1024 * 1024;

export function packValues(values: readonly Value[]): Uint8Array {
  return encodeVectors([new Values(values)]);
}

export function unpackValues(bytes: Uint8Array): Value[] {
  const vector = decodeVectors(bytes)[0]!;
  return Array.from({ length: vector.length }, (_, i) => vector.at(i));
}

export type DrawnValue = readonly [sequenceId: number, version: number, value: Numeric];

/** Further values are not reused, and leave a gap in their sequence. */
const drawnMax = 10_000;

/** The sequence values of one attempt of a statement. It first uses those of the attempt that it replaces. */
export class Draws {
  readonly values: DrawnValue[] = [];
  readonly #unused: DrawnValue[];

  constructor(earlier: readonly DrawnValue[] = []) {
    this.#unused = earlier.toReversed();
  }

  readonly next = async (
    { id, schemaVersion: version }: CollectionInfo,
    draw: () => Awaitable<Numeric>,
  ): Promise<Numeric> => {
    const earlier = this.#unused.at(-1);
    // A restart changes the version.
    const value =
      earlier?.[0] === id && earlier[1] === version ? this.#unused.pop()![2] : await draw();
    if (this.values.length < drawnMax) this.values.push([id, version, value]);
    return value;
  };
}

/** @param startHere Starts the portal on this node, and computes its first rows. */
export async function startNearData(
  owner: BlockOwner,
  portal: Portal,
  ship: Ship,
  startHere: () => Awaitable<void>,
): Promise<void> {
  const {
    statement: { parsed, prepared },
    params,
  } = portal;
  const { access, sequences, parameters, roles, databaseName } = owner;
  const { text } = parsed!;
  const { values: drawn, next } = new Draws();
  let node: number | undefined;
  const interruptIfDistant = (data: number | string): void => {
    if (portal.beforeFirstRead === undefined) return;
    const leader = access.database.store.placement?.distantLeader(data);
    if (leader === undefined) return;
    if (text.length + valueBytes([params, drawn]) > shippedBytesMax)
      return portal.preventShipping();
    node = leader;
    throw themisError('NOT_LEADER', { message: 'the data is led from another region' });
  };
  portal.beforeFirstRead = interruptIfDistant;
  owner.beforeCall = (name) => {
    if (!isPortableFunction(name)) portal.preventShipping();
  };
  sequences.aroundDraw = async (sequence, draw) => {
    if (sequence.colocatedIn !== undefined) interruptIfDistant(sequence.colocatedIn);
    return await next(sequence, draw);
  };
  try {
    return await startHere();
  } catch (error) {
    if (node === undefined) throw error;
  } finally {
    portal.beforeFirstRead = owner.beforeCall = sequences.aroundDraw = undefined;
  }
  const isWrite = prepared.kind === 'write';
  const statement = {
    text,
    isWrite,
    typeOids: prepared.parameterTypes.map(({ oid }) => oid),
    signature: prepared.portableSignature!,
    values: packValues([params, drawn]),
    settings: parameters.export(),
    user: roles.loginName,
    isTrusted: roles.isTrusted,
    databaseName,
  };
  const result = await ship(node, statement, portal.cancellation.signal);
  const startAgain = async (earlier: readonly DrawnValue[]): Promise<void> => {
    throwIfAborted(portal.cancellation);
    sequences.aroundDraw = new Draws(earlier).next;
    try {
      await startHere();
    } finally {
      sequences.aroundDraw = undefined;
    }
  };
  if (result === undefined) return await startAgain(drawn);
  const { commandTag, error } = result;
  const [rows, current, lastOid, drawnThere] = unpackValues(result.values) as [
    SqlRow[],
    [number, Numeric][],
    number | null,
    DrawnValue[],
  ];
  if (commandTag === undefined && error === undefined)
    return await startAgain(drawnThere.length > 0 ? drawnThere : drawn);
  for (const [oid, value] of current) sequences.drawn.byOid.set(oid, value);
  if (lastOid !== null) sequences.drawn.lastOid = lastOid;
  if (error !== undefined) throw error;
  portal.start({ ...fixedRows(commandTag!, rows), isFinal: isWrite });
}
