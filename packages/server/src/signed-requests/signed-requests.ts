import {
  audienceOf,
  homeKey,
  invalidSignature,
  mustBeFresh,
  verifySignedRequest,
  type SignedRequest,
  type Trust,
  type VerifiedRequest,
} from '@themisdb/auth';
import { hasCode, type Clock } from '@themisdb/base';
import type { Job, JobAuthorizer, SignedOperation } from '@themisdb/cluster';
import {
  makeDatabase,
  systemNamespace,
  type Database,
  type OpenDatabase,
} from '@themisdb/database';
import { themisError, type Capability } from '@themisdb/protocol';
import { serializeSignedRequest, verifyRecovery, verifySerializedRequest } from './read-proof.ts';

/*
 * Replay protection for signed requests, by a replicated set of nonces.
 *
 * An operator signs each administrative request (RFC 9421) with a nonce and a creation time. `accept` then:
 *
 * 1. verifies the signature, the certificate and its capabilities;
 * 2. in one transaction, checks that the nonce is new and the signature has not expired, and stores the
 * request.
 *
 * The commit in step 2 is the commit point. After a crash before it, the request can be resent. After a
 * crash between the commit and the operation, the nonce is spent, and the operator has to sign a new
 * request.
 *
 * If the request starts a job, `bind` adds the job's plan to the stored request, and `check` later
 * compares the two.
 *
 * Invariants:
 *
 * 1. A nonce is accepted at most once in the cluster, even across restarts.
 * 2. A job passes `check` only with the plan that was bound to its request, and only while the signer's
 * certificate is still trusted.
 */
/**
 * A signed request as it is stored. Its key is derived from its nonce (see `homeKey`), so that a replay
 * finds it.
 */
export interface AcceptedRequest extends SignedRequest, VerifiedRequest {
  /** The plan of the job that this request started, serialized by `planOf`. */
  readonly plan?: string;
}

/**
 * The collection that stores signed requests. Its name cannot change, because it is part of the backup
 * format.
 */
const collectionName = 'orders';

/** Accepts and stores the signed requests of a secured cluster. */
export class SignedRequests implements JobAuthorizer {
  readonly #database: Database;
  readonly #trust: Trust;
  readonly #clock: Pick<Clock, 'nowMs'>;

  constructor(open: OpenDatabase, trust: Trust, clock: Pick<Clock, 'nowMs'>) {
    this.#database = makeDatabase(open, systemNamespace);
    this.#trust = trust;
    this.#clock = clock;
  }

  get cluster(): string {
    return audienceOf(this.#trust);
  }

  async prepare(): Promise<void> {
    await this.#database.createCollection({ name: collectionName }, { ifNotExists: true });
  }

  /**
   * Verifies a request and spends its nonce.
   *
   * @throws SIGNATURE_INVALID, CAPABILITY_DENIED, REQUEST_REPLAYED
   */
  async accept(request: SignedRequest, needed: readonly Capability[]): Promise<AcceptedRequest> {
    const accepted = { ...request, ...verifySignedRequest(request, needed, this.#trust) };
    const { nonce } = accepted;
    const key = homeKey(nonce);
    // `prepare` fails unless this node is the leader of shard 1. The nonce has not been recorded yet at
    // this point, so the request can still be forwarded to the leader.
    await this.prepare();
    await this.#database.transaction(async (transaction) => {
      const requests = transaction.collection(collectionName);
      if ((await requests.get(key)) === undefined) {
        mustBeFresh(accepted, this.#clock.nowMs());
        return requests.put(key, accepted);
      }
      throw themisError('REQUEST_REPLAYED', {
        message: `the signed request ${nonce} was already accepted; to repeat it, sign it again`,
        details: { operation_id: nonce },
      });
    });
    return accepted;
  }

  /** Like `accept`, but does not spend the nonce. @throws SIGNATURE_INVALID, CAPABILITY_DENIED */
  verify(request: SignedRequest, needed: readonly Capability[]): AcceptedRequest {
    const verified = { ...request, ...verifySignedRequest(request, needed, this.#trust) };
    mustBeFresh(verified, this.#clock.nowMs());
    return verified;
  }

  /** Returns the nodes that a signed recovery declares lost. @throws SIGNATURE_INVALID, CAPABILITY_DENIED */
  readLostNodes(proof: string): readonly number[] {
    return verifyRecovery(proof, this.#trust);
  }

  async bind(job: Job): Promise<string | undefined> {
    const request = await this.#requestOf(job);
    if (request === undefined) return undefined;
    await this.#database
      .collection(collectionName)
      .put(homeKey(request.nonce), { ...request, plan: planOf(job) });
    return serializeSignedRequest(request);
  }

  readonly read = (proof: string): SignedOperation => verifySerializedRequest(proof, this.#trust);

  /**
   * @throws SIGNATURE_INVALID or CAPABILITY_DENIED unless a valid signed request authorizes the job's
   * current plan.
   */
  async check(job: Job): Promise<void> {
    const request = await this.#requestOf(job);
    try {
      if (request?.plan !== planOf(job) || job.proof === undefined)
        throw invalidSignature(`no operator has signed job ${job.id} in its current form`);
      verifySignedRequest(request, ['rebalance'], this.#trust);
    } catch (error) {
      if (!hasCode(error, 'SIGNATURE_INVALID')) throw error;
      throw themisError('SIGNATURE_INVALID', {
        message: `${error.message}; end the job with themisdb rebalance cancel, and request it again`,
      });
    }
  }

  async #requestOf({ order: request }: Job): Promise<AcceptedRequest | undefined> {
    const id = request?.operation_id;
    return typeof id === 'string'
      ? this.#database.collection<AcceptedRequest>(collectionName).get(homeKey(id))
      : undefined;
  }

  async newest(count: number): Promise<readonly AcceptedRequest[]> {
    const text = `FOR one IN ${collectionName} SORT one._rev DESC LIMIT @count RETURN one`;
    try {
      return (await this.#database.query(text, { count }).all()) as unknown as AcceptedRequest[];
    } catch (error) {
      if (hasCode(error, 'COLLECTION_NOT_FOUND')) return [];
      throw error;
    }
  }
}

/** Both the certificates and the identity can change while the node runs. */
export function trustOf(
  certificates: Omit<Trust, 'clusterUuid'>,
  nodes: Pick<Trust, 'clusterUuid'>,
): Trust {
  return {
    isRevoked: (serial) => certificates.isRevoked(serial),
    get current() {
      return certificates.current;
    },
    get clusterUuid() {
      return nodes.clusterUuid;
    },
  };
}

/** Returns the signature details that a job's status shows. */
export function signatureOf({
  nonce,
  operator,
  serial,
  signature,
}: AcceptedRequest): NonNullable<Job['order']> {
  return {
    operation_id: nonce,
    operator_id: operator,
    cert_serial: serial,
    signature_b64: signature,
  };
}

function planOf({ id, moves, order, tables }: Job): string {
  return JSON.stringify({ id, moves, order, tables });
}
