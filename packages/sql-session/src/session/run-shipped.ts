// Step 3 of `statement/shipping.ts`.
import { isThemisError, hasCode, type Value } from '@themisdb/base';
import { actingAs, type Caller } from '@themisdb/database';
import { valueBytes } from '@themisdb/expression';
import { sqlError } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { Portal } from '../statement/portal.ts';
import {
  Draws,
  packValues,
  shippedBytesMax,
  unpackValues,
  type DrawnValue,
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
  const { text, typeOids, signature, user, databaseName } = shipped;
  const [params, drawn] = unpackValues(shipped.values) as [Value[], DrawnValue[]];
  // Stored code can catch the error, so it is also remembered.
  let refusal: Error | undefined;
  const decline = (): never => {
    throw (refusal = sqlError('0A000', 'the statement needs the node of its connection'));
  };
  const session = new SqlSession(engine, {
    principal: shipped.isTrusted ? actingAs(principal, user) : principal,
    namespace,
    user,
    databaseName,
    settings: [],
    request: caller,
    onNotice: decline,
  });
  session.beforeCall = (name) => void (isPortableFunction(name) || decline());

  let draws = new Draws();
  const pack = (rows: readonly SqlRow[], reusable: readonly DrawnValue[] = []): Uint8Array => {
    const { byOid, lastOid = null } = session.sequences.drawn;
    return packValues([rows, [...byOid], lastOid, reusable]);
  };
  const attempt = async (transaction?: Transaction): Promise<ShippedResult> => {
    draws = new Draws(drawn);
    session.sequences.aroundDraw = draws.next;
    session.block.joined = transaction;
    const statement = await session.prepareOnce(
      text,
      typeOids.map((oid) => session.catalog.typeByOid(oid)),
    );
    if (statement.prepared.portableSignature !== signature) decline();
    const portal = new Portal(statement, params);
    const all: SqlRow[] = [];
    let bytes = 0;
    const rows = (batch: readonly SqlRow[]): void => {
      if ((bytes += valueBytes(batch)) > shippedBytesMax) decline();
      all.push(...batch);
    };
    try {
      const commandTag = (await session.execute(portal, Infinity, true, { rows }))!;
      if (refusal !== undefined) throw refusal;
      return { commandTag, values: pack(all) };
    } finally {
      portal.close();
    }
  };
  const write = async (): Promise<ShippedResult> => {
    const { value } = await session.access.write(async (transaction) => {
      const result = await attempt(transaction);
      return () => result;
    });
    return value;
  };
  const cancel = (): void => session.cancel(signal.reason as Error);
  signal.addEventListener('abort', cancel);
  try {
    session.parameters.adopt(shipped.settings);
    return await session.work(() => (shipped.isWrite ? write() : attempt()));
  } catch (error) {
    if (!isThemisError(error) || hasCode(error, 'UNKNOWN_OUTCOME')) throw error;
    if (refusal !== undefined || isRepeatedBySender(error))
      return { values: pack([], draws.values) };
    return { error, values: pack([]) };
  } finally {
    signal.removeEventListener('abort', cancel);
    session.close();
  }
}
