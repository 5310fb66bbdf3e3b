/**
 * Statement shipping: an autocommit statement whose data is placed in another region runs on the leader of that data,
 * so that its client waits for one round trip, however many reads the statement makes.
 *
 * 1. The statement starts on the node of its connection. Its first read, or its first draw from a co-located sequence,
 *    shows the shard, and is interrupted.
 * 2. The node sends the text, the parameters, the settings and the sequence values that step 1 has drawn.
 * 3. The leader runs the statement in a session of its own (`runShipped`). Its commit is the commit point.
 * 4. If the leader declines, the statement runs on the node of its connection after all.
 *
 * If the response to a write is lost, the client gets UNKNOWN_OUTCOME, as for a lost response to a commit.
 *
 * Invariants:
 * S1. A statement that was declined has committed nothing.
 * S2. A shipped statement changes no state of its session but `currval`, and sees only the state that was sent.
 */
import type { Awaitable, Numeric, Value } from '@themisdb/base';
import { Values } from '@themisdb/columnar';
import { themisError } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/query';
import { decodeVectors, encodeVectors } from '@themisdb/storage';
import type { DrawnValue } from '../system-catalog/sequences.ts';
import type { Portal } from './portal.ts';
import { fixedRows, type SqlRow } from './statement.ts';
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
  readonly databaseName: string;
}

export interface ShippedResult<Bytes = Uint8Array> {
  readonly commandTag: string;
  /** The rows, and the results of `currval` and `lastval`, from `packValues`. */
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

/** @param startHere Starts the portal on this node, and computes its first rows. */
export async function startNearData(
  { session, sequences, parameters, roles, databaseName }: BlockOwner,
  portal: Portal,
  ship: Ship,
  startHere: () => Awaitable<void>,
): Promise<void> {
  const {
    statement: { parsed, prepared },
    params,
  } = portal;
  const { text } = parsed!;
  const drawn: DrawnValue[] = [];
  let node: number | undefined;
  const interruptIfDistant = (data: number | string): void => {
    if (portal.beforeFirstRead === undefined) return;
    const leader = session.database.store.placement?.distantLeader(data);
    if (leader === undefined || text.length + valueBytes([params, drawn]) > shippedBytesMax) return;
    node = leader;
    throw themisError('NOT_LEADER', { message: 'the data is led from another region' });
  };
  portal.beforeFirstRead = interruptIfDistant;
  sequences.aroundDraw = async ({ id, colocatedIn }, draw) => {
    if (colocatedIn !== undefined) interruptIfDistant(colocatedIn);
    const value = await draw();
    drawn.push([id, value]);
    return value;
  };
  try {
    return await startHere();
  } catch (error) {
    if (node === undefined) throw error;
  } finally {
    portal.beforeFirstRead = sequences.aroundDraw = undefined;
  }
  const isWrite = prepared.kind === 'write';
  const statement = {
    text,
    isWrite,
    typeOids: prepared.parameterTypes.map(({ oid }) => oid),
    signature: prepared.portableSignature!,
    values: packValues([params, drawn]),
    settings: [...parameters.values.session, ...parameters.values.local],
    user: roles.loginName,
    databaseName,
  };
  const result = await ship(node, statement, portal.cancellation.signal);
  if (result === undefined) return await startHere();
  const [rows, current, last] = unpackValues(result.values) as [
    SqlRow[],
    [string, Numeric][],
    Numeric | null,
  ];
  for (const [name, value] of current) sequences.drawn.byName.set(name, value);
  if (last !== null) sequences.drawn.last = last;
  portal.start({
    ...fixedRows(result.commandTag, rows),
    isFinal: isWrite,
  });
}
