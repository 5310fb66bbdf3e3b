import { hasCode, type Clock } from '@themisdb/base';
import {
  makeDatabase,
  systemNamespace,
  type Database,
  type OpenDatabase,
} from '@themisdb/database';
import { themisError, type Capability } from '@themisdb/protocol';
import {
  mustBeFresh,
  verifyOrder,
  type SignedOrder,
  type Trust,
  type VerifiedOrder,
} from './verify-order.ts';

/** An order as stored, under its nonce. */
export interface AcceptedOrder extends SignedOrder, VerifiedOrder {}

const collectionName = 'orders';

/**
 * The orders that a secured cluster has accepted. Each is stored before it is carried out, on the condition that
 * it is not there yet. That refuses a repetition on every node, also after a restart.
 */
export class Orders {
  readonly #database: Database;
  readonly #trust: Trust;
  readonly #clock: Pick<Clock, 'nowMs'>;

  constructor(open: OpenDatabase, trust: Trust, clock: Pick<Clock, 'nowMs'>) {
    this.#database = makeDatabase(open, systemNamespace);
    this.#trust = trust;
    this.#clock = clock;
  }

  get cluster(): string {
    return this.#trust.current.identity.cluster;
  }

  /** SIGNATURE_INVALID, CAPABILITY_DENIED, ORDER_REPEATED. */
  async accept(order: SignedOrder, needed: readonly Capability[]): Promise<AcceptedOrder> {
    const accepted = { ...order, ...verifyOrder(order, needed, this.#trust) };
    const { nonce } = accepted;
    mustBeFresh(accepted, this.#clock.nowMs());
    // Only the leader of the first shard gets past this; others forward the order before it is used up.
    await this.#database.createCollection({ name: collectionName }, { ifNotExists: true });
    await this.#database.transaction(async (transaction) => {
      const orders = transaction.collection(collectionName);
      if ((await orders.get(nonce)) === undefined) return orders.put(nonce, accepted);
      throw themisError('ORDER_REPEATED', {
        message: `the order ${nonce} was accepted before; to give it once more, sign it again`,
        details: { operation_id: nonce },
      });
    });
    return accepted;
  }

  async newest(count: number): Promise<readonly AcceptedOrder[]> {
    const text = `FOR one IN ${collectionName} SORT one._rev DESC LIMIT @count RETURN one`;
    try {
      return (await this.#database.query(text, { count }).all()) as unknown as AcceptedOrder[];
    } catch (error) {
      if (hasCode(error, 'COLLECTION_NOT_FOUND')) return [];
      throw error;
    }
  }
}
