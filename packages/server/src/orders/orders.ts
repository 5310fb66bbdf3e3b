import { hasCode, type Clock } from '@themisdb/base';
import type { Job, JobOrders, Ordered } from '@themisdb/cluster';
import {
  makeDatabase,
  systemNamespace,
  type Database,
  type OpenDatabase,
} from '@themisdb/database';
import { themisError, type Capability } from '@themisdb/protocol';
import { homeKey } from '../access/home-key.ts';
import { proofOf, readProof } from './read-proof.ts';
import {
  invalidSignature,
  mustBeFresh,
  verifyOrder,
  type SignedOrder,
  type Trust,
  type VerifiedOrder,
} from './verify-order.ts';

/** An order as stored, under the home key of its nonce. */
export interface AcceptedOrder extends SignedOrder, VerifiedOrder {
  /** The job that the order has begun, as `planOf` writes it. */
  readonly plan?: string;
}

const collectionName = 'orders';

/**
 * The orders that a secured cluster has accepted. Each is stored before it is carried out, on the condition that
 * it is not there yet. That refuses a repetition on every node, also after a restart.
 */
export class Orders implements JobOrders {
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

  async prepare(): Promise<void> {
    await this.#database.createCollection({ name: collectionName }, { ifNotExists: true });
  }

  /** SIGNATURE_INVALID, CAPABILITY_DENIED, ORDER_REPEATED. */
  async accept(order: SignedOrder, needed: readonly Capability[]): Promise<AcceptedOrder> {
    const accepted = { ...order, ...verifyOrder(order, needed, this.#trust) };
    const { nonce } = accepted;
    const key = homeKey(nonce);
    // Only the leader of the first shard gets past this; others forward the order before it is used up.
    await this.prepare();
    await this.#database.transaction(async (transaction) => {
      const orders = transaction.collection(collectionName);
      if ((await orders.get(key)) === undefined) {
        mustBeFresh(accepted, this.#clock.nowMs());
        return orders.put(key, accepted);
      }
      throw themisError('ORDER_REPEATED', {
        message: `the order ${nonce} was accepted before; to give it once more, sign it again`,
        details: { operation_id: nonce },
      });
    });
    return accepted;
  }

  async bind(job: Job): Promise<string | undefined> {
    const order = await this.#orderOf(job);
    if (order === undefined) return undefined;
    await this.#database
      .collection(collectionName)
      .put(homeKey(order.nonce), { ...order, plan: planOf(job) });
    return proofOf(order);
  }

  readonly read = (proof: string): Ordered => readProof(proof, this.#trust);

  /** SIGNATURE_INVALID, CAPABILITY_DENIED. */
  async check(job: Job): Promise<void> {
    const order = await this.#orderOf(job);
    try {
      if (order?.plan !== planOf(job) || job.proof === undefined)
        throw invalidSignature(`no operator has ordered job ${job.id} as it stands`);
      verifyOrder(order, ['rebalance'], this.#trust);
    } catch (error) {
      if (!hasCode(error, 'SIGNATURE_INVALID')) throw error;
      throw themisError('SIGNATURE_INVALID', {
        message: `${error.message}; end the job with themisdb rebalance cancel, and order it again`,
      });
    }
  }

  async #orderOf({ order }: Job): Promise<AcceptedOrder | undefined> {
    const id = order?.operation_id;
    return typeof id === 'string'
      ? this.#database.collection<AcceptedOrder>(collectionName).get(homeKey(id))
      : undefined;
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

/** What a job shows of its order. */
export function signatureOf({
  nonce,
  operator,
  serial,
  signature,
}: AcceptedOrder): NonNullable<Job['order']> {
  return {
    operation_id: nonce,
    operator_id: operator,
    cert_serial: serial,
    signature_b64: signature,
  };
}

function planOf({ id, moves, order }: Job): string {
  return JSON.stringify({ id, moves, order });
}
