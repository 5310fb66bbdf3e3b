/**
 * Statement shipping: a statement runs on the leader of its data, so that its client waits for one call between nodes, however
 * many reads and locks the statement needs. That pays if the data is led from another region, if this node has no replica of
 * the statement's tenant, or if the statement runs stored code that writes.
 *
 * 1. The statement starts on the node of its connection. Its first read, or its first draw from a co-located sequence,
 *    shows the shard, and is interrupted, unless the statement has already sent a notice or used its session.
 *    Stored code that was worth shipping the last time skips this step if one shard has its whole database.
 * 2. The node sends the text, the parameters, the settings and the sequence values that step 1 has drawn. In a transaction
 *    block, it adds the image of the transaction: its writes and its locks.
 * 3. The leader runs the statement in a session of its own (`runShipped`). It commits a lone statement, and otherwise
 *    returns the new image. The transaction thus stays with its connection, and its next statement can run anywhere.
 * 4. If the leader declines, the statement runs on the node of its connection after all, with the sequence values
 *    that were drawn for it.
 *
 * The cancellation of a write is passed on to the leader, whose response tells whether it came in time. If the response to
 * a lone write is lost, the client gets UNKNOWN_OUTCOME, as for a lost response to a commit. A block then fails with 40001.
 *
 * Invariants:
 * S1. A statement that was declined has committed nothing.
 * S2. A shipped statement changes no state of its session but `currval`, and sees only the state that was sent.
 * S3. A transaction that has sent its image goes on only with the image of the response, or if the message was not delivered.
 */
import { hasCode, throwIfAborted, type Awaitable, type Numeric, type Value } from '@themisdb/base';
import { Values } from '@themisdb/columnar';
import { retryError, themisError } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import { decodeVectors, encodeVectors, type TransactionImage } from '@themisdb/storage';
import { Draws, type DrawnValue } from '../system-catalog/functions/draws.ts';
import type { Portal } from './portal.ts';
import { fixedRows, type SqlRow } from './statement.ts';
import { isPortableFunction } from '../system-catalog/functions/define-function.ts';
import type { BlockOwner, TransactionBlock } from './transaction-block.ts';

export interface ShippedStatement<Bytes = Uint8Array> {
  readonly text: string;
  readonly isWrite: boolean;
  readonly typeOids: readonly number[];
  /** See `PreparedStatement.portableSignature`. */
  readonly signature: string;
  /** The parameters, the sequence values and the `TransactionImage` of a block, from `packValues`. */
  readonly values: Bytes;
  readonly settings: readonly (readonly [string, string])[];
  readonly user: string;
  /** See `SessionRoles.isTrusted`. */
  readonly isTrusted: boolean;
  readonly databaseName: string;
  readonly transactionStartMs?: number | undefined;
  /** Those who wait for the locks of the statement see this process ID. */
  readonly backendPid?: number;
  /** Set together with an image. */
  readonly lockSession?: string | undefined;
}

export interface ShippedResult<Bytes = Uint8Array> {
  /** Missing if the statement has failed or was declined. */
  readonly commandTag?: string;
  readonly error?: Error | undefined;
  /** The rows, the results of `currval`, the sequence of `lastval`, the draws of a declined statement, and the image, from `packValues`. */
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

/** A statement of the client that is about to start. */
export interface Shippable {
  readonly owner: BlockOwner & { readonly block: TransactionBlock };
  readonly portal: Portal;
  readonly ship: Ship;
  /** Whether it is the only statement of its transaction. */
  readonly isAlone: boolean;
  /** Starts the portal on this node, and computes its first rows. */
  readonly startHere: () => Awaitable<void>;
  /** Given for a statement that is a part of the session's transaction. It prepares that transaction, as `startHere` does. */
  readonly enterBlock?: (() => Awaitable<void>) | undefined;
}

export async function startNearData(statement: Shippable): Promise<void> {
  const { owner, portal, enterBlock } = statement;
  const { access, block } = owner;
  const { lastRun } = portal.statement.prepared;
  const draws = new Draws();
  const isKnown = lastRun?.wasWorthShipping === true && canSend(statement, []);
  const node =
    (isKnown ? access.database.store.remoteLeader(access.namespace) : undefined) ??
    (await startUntilInterrupted(statement, draws));
  if (node === undefined) return;
  if (statement.isAlone) block.discardTransaction();
  const result =
    enterBlock === undefined
      ? await send(node, statement, draws.values)
      : await sendWithImage(node, statement, draws.values);
  if (result?.commandTag !== undefined)
    return portal.start({
      ...fixedRows(result.commandTag, result.rows),
      isFinal: enterBlock === undefined && portal.statement.prepared.kind !== 'read',
    });

  // Step 4.
  throwIfAborted(portal.cancellation);
  if (lastRun !== undefined) lastRun.wasWorthShipping = false;
  const earlier = result !== undefined && result.drawn.length > 0 ? result.drawn : draws.values;
  owner.sequences.aroundDraw = new Draws(earlier).next;
  try {
    await statement.startHere();
  } finally {
    owner.sequences.aroundDraw = undefined;
  }
}

/** Step 1. Returns the node that should run the statement, or undefined if it has started here. */
async function startUntilInterrupted(
  statement: Shippable,
  draws: Draws,
): Promise<number | undefined> {
  const { owner, portal, enterBlock } = statement;
  const { access, sequences, block } = owner;
  const { store } = access.database;
  const { lastRun } = portal.statement.prepared;
  let node: number | undefined;
  const interruptFor = (leader: number | undefined): void => {
    if (leader === undefined || portal.beforeFirstRead === undefined) return;
    if (!canSend(statement, draws.values)) return portal.preventShipping();
    node = leader;
    throw themisError('NOT_LEADER', { message: 'the data is led from another node' });
  };
  const distantLeader = (data: number | string): number | undefined =>
    enterBlock === undefined ? store.placement?.distantLeader(data) : undefined;
  const beforeFirstRead = (shard: number, isOfTenant: boolean): void => {
    const savesCalls =
      isOfTenant && (lastRun?.wasWorthShipping === true || store.lacksShard(shard));
    interruptFor(savesCalls ? store.remoteLeader(shard) : distantLeader(shard));
  };
  // Watching its reads would keep a statement from pinning this node's replica of shard 1.
  const isOnFirst = store.isOnFirstShard(portal.statement.prepared.tableScope);
  if (!isOnFirst || (store.placement !== undefined && store.isOnFirstShard(undefined)))
    portal.beforeFirstRead = beforeFirstRead;
  owner.beforeCall = (name) => {
    if (!isPortableFunction(name)) portal.preventShipping();
  };
  sequences.aroundDraw = async (sequence, draw) => {
    if (sequence.colocatedIn !== undefined) interruptFor(distantLeader(sequence.colocatedIn));
    return await draws.next(sequence, draw);
  };
  const writes = block.transaction?.writes ?? 0;
  try {
    await statement.startHere();
    if (lastRun !== undefined)
      lastRun.wasWorthShipping = !portal.needsSession && (block.transaction?.writes ?? 0) > writes;
  } catch (error) {
    if (node === undefined || !hasCode(error, 'NOT_LEADER')) throw error;
  } finally {
    portal.beforeFirstRead = owner.beforeCall = sequences.aroundDraw = undefined;
  }
  return node;
}

function canSend({ owner, portal }: Shippable, drawn: readonly DrawnValue[]): boolean {
  // The other node could not tell a browser's settings from the trusted ones.
  if (owner.parameters.values.trusted !== undefined) return false;
  const { statement, params } = portal;
  return statement.parsed!.text.length + valueBytes([params, drawn]) <= shippedBytesMax;
}

interface Response {
  /** Missing if the statement was declined. */
  readonly commandTag: string | undefined;
  readonly rows: SqlRow[];
  readonly drawn: DrawnValue[];
}

/** Steps 2 and 3 in a transaction block. */
async function sendWithImage(
  node: number,
  statement: Shippable,
  drawn: readonly DrawnValue[],
): Promise<Response | undefined> {
  const { block } = statement.owner;
  await statement.enterBlock!();
  const transaction = block.transaction!;
  const locks = transaction.locks!;
  if (!locks.fitsImage) return undefined;
  return await block.use(async () => {
    let isBack = false;
    const adopt = async (image: TransactionImage): Promise<void> => {
      await locks.adoptImage(image);
      isBack = true;
    };
    try {
      return await send(node, statement, drawn, { image: await locks.exportImage(), adopt });
    } catch (error) {
      if (isBack) throw error;
      // Invariant S3.
      transaction.rollback();
      throwIfAborted(statement.portal.cancellation);
      if (!hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
      throw retryError(
        'locks lost',
        'the node that ran the statement was lost; run the transaction again',
      );
    }
  });
}

/** Steps 2 and 3. Returns undefined if the message was not delivered. @throws The error of the statement. */
async function send(
  node: number,
  { owner, portal, ship }: Shippable,
  drawn: readonly DrawnValue[],
  block?: { readonly image: TransactionImage; adopt(image: TransactionImage): Promise<void> },
): Promise<Response | undefined> {
  const { sequences, parameters, roles, databaseName, activity, lockSession } = owner;
  const { parsed, prepared } = portal.statement;
  const statement: ShippedStatement = {
    text: parsed!.text,
    isWrite: prepared.kind !== 'read' || block !== undefined,
    typeOids: prepared.parameterTypes.map(({ oid }) => oid),
    signature: prepared.portableSignature!,
    values: packValues([portal.params, drawn, block?.image ?? null]),
    settings: parameters.export(),
    user: roles.loginName,
    isTrusted: roles.isTrusted,
    databaseName,
    transactionStartMs: activity.transactionStartMs,
    backendPid: owner.backendPid,
    lockSession: block && lockSession,
  };
  const result = await ship(node, statement, portal.cancellation.signal);
  if (result === undefined) return undefined;
  const { commandTag, error } = result;
  const [rows, current, lastOid, drawnThere, image] = unpackValues(result.values) as [
    SqlRow[],
    [number, Numeric][],
    number | null,
    DrawnValue[],
    TransactionImage | null,
  ];
  if (image !== null) await block!.adopt(image);
  if ((commandTag ?? error) !== undefined) sequences.adoptDrawn(current, lastOid);
  if (error !== undefined) throw error;
  return { commandTag, rows, drawn: drawnThere };
}
