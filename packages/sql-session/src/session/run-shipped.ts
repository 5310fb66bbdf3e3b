// Step 3 of `statement/shipping.ts`.
import { isThemisError, hasCode, type Value } from '@themisdb/base';
import type { Caller } from '@themisdb/database';
import { valueBytes } from '@themisdb/query';
import { sqlError, sqlstateOf } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { Portal } from '../statement/portal.ts';
import {
  packValues,
  shippedBytesMax,
  unpackValues,
  type ShippedResult,
  type ShippedStatement,
} from '../statement/shipping.ts';
import { isPortableFunction, type SqlRow } from '../statement/statement.ts';
import type { DrawnValue } from '../system-catalog/sequences.ts';
import type { SqlEngine } from './engine.ts';
import { SqlSession } from './session.ts';

/** The sender handles these errors itself: conflicts, overload, and those that an outdated definition can cause. */
const declinedErrors = /^(0A|22|23502|23514|3|40001|42|53)/;

/** Returns undefined if this node declines the statement. */
export async function runShipped(
  engine: SqlEngine,
  caller: Caller,
  shipped: ShippedStatement,
): Promise<ShippedResult | undefined> {
  const { principal, namespace, signal } = caller;
  const { text, typeOids, signature, user, databaseName } = shipped;
  const [params, drawn] = unpackValues(shipped.values) as [Value[], DrawnValue[]];
  // Stored code can catch the error, so it is also remembered.
  let refusal: Error | undefined;
  const decline = (): never => {
    throw (refusal = sqlError('0A000', 'the statement needs the node of its connection'));
  };
  const session = new SqlSession(engine, {
    principal,
    namespace,
    user,
    databaseName,
    settings: [],
    request: caller,
    onNotice: decline,
  });
  session.beforeCall = (name) => void (isPortableFunction(name) || decline());

  const attempt = async (transaction?: Transaction): Promise<ShippedResult> => {
    const unused = drawn.toReversed();
    session.sequences.aroundDraw = ({ id }, draw) =>
      unused.at(-1)?.[0] === id ? unused.pop()![1] : draw();
    session.block.joined = transaction;
    const statement = await session.prepare(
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
      const { byName, last = null } = session.sequences.drawn;
      return { commandTag, values: packValues([all, [...byName], last]) };
    } finally {
      portal.close();
    }
  };
  const write = async (): Promise<ShippedResult> => {
    const { value } = await session.session.write(async (transaction) => {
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
    if (refusal !== undefined || declinedErrors.test(sqlstateOf(error))) return undefined;
    throw error;
  } finally {
    signal.removeEventListener('abort', cancel);
    session.close();
  }
}
