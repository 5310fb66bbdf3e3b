// Step 3 of `statement/shipping.ts`.
import { isThemisError, hasCode, type Value } from '@themisdb/base';
import { actingAs, type Caller } from '@themisdb/database';
import { valueBytes } from '@themisdb/expression';
import { themisError } from '@themisdb/protocol';
import type { Savepoint, TransactionImage } from '@themisdb/storage';
import { Draws, type DrawnValue } from '../system-catalog/functions/draws.ts';
import { Portal } from '../statement/portal.ts';
import {
  packValues,
  shippedBytesMax,
  unpackValues,
  type ShippedResult,
  type ShippedStatement,
} from '../statement/shipping.ts';
import type { SqlRow } from '../statement/statement.ts';
import { isPortableFunction } from '../system-catalog/functions/define-function.ts';
import type { SqlEngine } from './engine.ts';
import { SqlSession } from './session.ts';
import { isRepeatedBySender } from '../statement/repeatable-errors.ts';

export async function runShipped(
  engine: SqlEngine,
  caller: Caller,
  shipped: ShippedStatement,
): Promise<ShippedResult> {
  const { principal, namespace, signal } = caller;
  const { text, typeOids, signature, user, databaseName, transactionStartMs, lockSession } =
    shipped;
  const [params, drawn, image = null] = unpackValues(shipped.values) as [
    Value[],
    DrawnValue[],
    TransactionImage?,
  ];
  // No handler of stored code sees this error, because it is retryable.
  let refusal: Error | undefined;
  const decline = (): never => {
    throw (refusal = themisError('NOT_LEADER', {
      message: 'the statement needs the node of its connection',
    }));
  };
  const mustFit = (bytes: number): void => void (bytes <= shippedBytesMax || decline());
  const session = new SqlSession(engine, {
    principal: shipped.isTrusted ? actingAs(principal, user) : principal,
    namespace,
    user,
    databaseName,
    transactionStartMs,
    backendPid: shipped.backendPid,
    lockSession,
    settings: [],
    request: caller,
    onNotice: decline,
    commits: {
      beforeEffects: () => undefined,
      uncheckedKey: undefined,
      // A statement can only be declined before its commit (S1).
      beforeCommit(portal) {
        if (refusal !== undefined) throw refusal;
        mustFit(valueBytes(portal?.bufferedRows ?? []));
        return undefined;
      },
      committed() {},
    },
  });
  session.beforeCall = (name) => void (isPortableFunction(name) || decline());

  const draws = new Draws(drawn);
  session.sequences.aroundDraw = draws.next;
  const { block } = session;
  const pack = async (
    rows: readonly SqlRow[],
    reusable: readonly DrawnValue[] = [],
  ): Promise<Uint8Array> => {
    const { byOid, lastOid = null } = session.sequences.drawn;
    const isOpen = start !== undefined && block.transaction?.state === 'open';
    const newImage = isOpen ? await block.locks!.exportImage(true) : null;
    return packValues([rows, [...byOid], lastOid, reusable, newImage]);
  };
  /** Set once the session has continued the sender's transaction. */
  let start: Savepoint | undefined;
  const run = async (): Promise<ShippedResult> => {
    if (image !== null) {
      block.makeExplicit();
      await block.begin(true);
      await block.locks!.adoptImage(image);
      start = block.transaction!.savepoint();
    }
    const statement = await session.preparer.prepareOnce(
      text,
      typeOids.map((oid) => session.catalog.typeByOid(oid)),
    );
    const { portableSignature, kind } = statement.prepared;
    // The sender may repeat a statement that it takes for a read.
    if (portableSignature !== signature || (!shipped.isWrite && kind !== 'read')) decline();
    const portal = new Portal(statement, params);
    const all: SqlRow[] = [];
    let bytes = 0;
    const rows = (batch: readonly SqlRow[]): void => {
      bytes += valueBytes(batch);
      if (!portal.isFinal) mustFit(bytes);
      all.push(...batch);
    };
    try {
      const commandTag = (await session.execute(portal, Infinity, true, { rows }))!;
      if (refusal !== undefined) throw refusal;
      if (image === null) await session.finish();
      else if (!block.fitsImage || session.portals.hasNamed) decline();
      return { commandTag, values: await pack(all) };
    } finally {
      portal.close();
    }
  };
  const cancel = (): void => session.cancel(signal.reason as Error);
  signal.addEventListener('abort', cancel);
  try {
    session.parameters.adopt(shipped.settings);
    return await session.work(run);
  } catch (error) {
    if (!isThemisError(error) || hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
    const isIntact = start !== undefined && block.transaction?.state === 'open';
    if (isIntact) start!.rollback();
    const mayRepeat = image === null || isIntact;
    if (mayRepeat && (refusal !== undefined || isRepeatedBySender(error)))
      return { values: await pack([], draws.values) };
    return { error, values: await pack([]) };
  } finally {
    signal.removeEventListener('abort', cancel);
    session.close();
  }
}
