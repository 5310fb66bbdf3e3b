// Idempotency keys: a write that is retried with the same key executes at most once, and every retry
// gets the original response.
//
// 1. Wait until no other request with the same key is in flight on this node.
// 2. Look up the key's idempotency record. If its fingerprint matches the request, replay the stored
// response. If it differs, fail with IDEMPOTENCY_MISMATCH.
// 3. Otherwise execute the write, and add the record to the same transaction.
// 4. Commit. This is the commit point of both the write and its record.
//
// A crash before step 4 leaves neither, so a retry executes the write. A crash after it leaves both, so
// a retry replays the response. Errors are not recorded. If a commit may still be in flight, `fence`
// decides its outcome by competing for the same record.
//
// Some requests commit several times, such as a script with COMMIT. The record of their first commit only says that they
// have begun, and their response is stored afterwards under a second key (`continuation`). A retry that finds the first
// record without the second fails with UNKNOWN_OUTCOME.
//
// Invariants:
// I1. A record commits no later than the first write of its request, so it is added only to an open transaction.
// I2. At most one request per key executes on a node at a time. Across nodes, commit validation lets
// only one transaction create the record.
// I3. A stored response is replayed only to the same principal, and only if it still has the read
// rights and the claims of the original request.
// I4. The shard that stores a record depends on whether the namespace is co-located. That setting is
// always read from the catalog of the writing transaction, so the commit fails if the setting has
// changed. The records from before a namespace with data was co-located stay where they are, and are looked up until they expire.

import {
  andThen,
  assert,
  indexOfText,
  isObject,
  objectFrom,
  replaceText,
  ShortLivedMap,
  type Awaitable,
  type Value,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tokenOfShardKey, tokenText } from '@themisdb/sharding';
import {
  formatTimestamp,
  runTransaction,
  type IdempotencyRecord,
  type Store,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';
import type { Catalog } from '@themisdb/catalog';
import { withoutAuthorization } from '../access/authorized-transaction.ts';
import type { Caller } from '../access/caller.ts';
import type { Authorizer } from '../access/permission.ts';
import { nameOf, personOf, type Owner } from '../access/principal.ts';
import { hasReadRights, readRightsOf, type ReadRights } from '../access/read-rights.ts';
import { encryptedNamespaces } from '../encryption/decrypting-transaction.ts';
import type { DocumentCipher } from '../encryption/document-cipher.ts';

/**
 * Returns the storage key of an idempotency record. It includes the principal, so that users cannot read
 * each other's responses (I3). It does not include a person's claims, so that a retry with a new token finds the record.
 */
export function idempotencyRecordKey({ namespace, principal }: Owner, key: string): string {
  if (principal.type === 'unrestricted') return `${namespace}/${key}`;
  const person = personOf(principal);
  return `${namespace}/${nameOf(principal)}${person?.lastingId ? ` ${person.lastingId}` : ''}/${key}`;
}

/**
 * Returns the storage key of a record. In a co-located namespace, a suffix routes the key to the
 * namespace's shard.
 */
export function placedRecordKey(key: string, colocatedIn: string | undefined): string {
  return colocatedIn === undefined ? key : `${key}@${tokenText(tokenOfShardKey(colocatedIn))}`;
}

/** The stored response to an earlier request. */
export interface StoredResponse {
  /** The response body, as JSON or another text format. */
  readonly text: string;
  readonly commit: Timestamp;
}

/** What a commit stores under the idempotency key of its request. */
export interface IdempotentResponse {
  readonly key: IdempotentWrite;
  /**
   * Undefined if the request goes on after this commit. It may contain provisional revisions. A text that is longer than
   * `responseLengthMax` is not stored, so it need not be complete.
   */
  readonly text: string | undefined;
  /**
   * The data that the text may contain, and in whose regions it must therefore stay: by default what the committing
   * transaction has used, or anything in the namespace.
   */
  readonly quotes?: 'nothing' | 'transaction' | 'namespace';
}

export interface ClaimedKey {
  readonly key: IdempotentWrite;
  release(): void;
}

/** Runs requests under their idempotency keys. There is one instance per open database. */
export class Idempotency {
  readonly #store: Store;
  readonly #cipher: DocumentCipher;
  readonly #authorizer: Authorizer;
  /** The requests in flight, by record key. A retry waits for the original request to end. */
  readonly #inFlight = new ShortLivedMap<string, Promise<unknown>>();

  constructor(store: Store, cipher: DocumentCipher, authorizer: Authorizer) {
    this.#store = store;
    this.#cipher = cipher;
    this.#authorizer = authorizer;
  }

  /**
   * Runs `work` at most once per idempotency key. Without a key, it simply runs `work`.
   *
   * @param work Must call `find` or `check` on its argument before it commits.
   * @param replay Builds the result from the stored response if the request was already executed.
   * @throws IDEMPOTENCY_MISMATCH if the key was used for a different request.
   * @throws UNKNOWN_OUTCOME if the deadline passes while the original request is still in flight.
   */
  once<Result>(
    caller: Caller,
    work: (key: IdempotentWrite | undefined) => Promise<Result>,
    replay: (stored: StoredResponse) => Result,
  ): Promise<Result> {
    const { idempotency } = caller;
    if (idempotency === undefined) return work(undefined);
    const name = idempotencyRecordKey(caller, idempotency.key);
    const parts = {
      owner: caller,
      authorizer: this.#authorizer,
      name,
      fingerprint: idempotency.fingerprint,
    };
    return this.#alone(
      caller,
      name,
      () => work(new IdempotentWrite(this.#store, this.#cipher, parts)),
      replay,
    );
  }

  /**
   * Like `once`, for a request that learns only while it runs whether it needs its key. The caller must release the key in
   * the end, and replay the response of `storedResponseIn`.
   */
  claim(caller: Caller): Promise<ClaimedKey> {
    return new Promise((resolve, reject) => {
      const hold = (key: IdempotentWrite | undefined): Promise<void> =>
        new Promise((release) => resolve({ key: key!, release }));
      this.once(caller, hold, () => undefined).catch(reject);
    });
  }

  /** Runs `work`, which keeps its own records, once no other request with the caller's key is in flight (I2). */
  exclusively<Result>(caller: Caller, work: () => Promise<Result>): Promise<Result> {
    const { idempotency } = caller;
    return idempotency === undefined
      ? work()
      : this.#alone(caller, idempotencyRecordKey(caller, idempotency.key), work);
  }

  #alone<Result>(
    caller: Caller,
    name: string,
    work: () => Promise<Result>,
    replay?: (stored: StoredResponse) => Result,
  ): Promise<Result> {
    const other = this.#inFlight.get(name);
    if (other !== undefined)
      return caller.wait(other.catch(() => undefined)).then(
        () => this.#alone(caller, name, work, replay),
        (error: unknown) => Promise.reject(firstRequestInFlight(error)),
      );
    const execution = work();
    this.#inFlight.set(name, execution);
    const end = (): void => {
      assert(
        this.#inFlight.get(name) === execution,
        'I2: two requests with one key ran concurrently',
      );
      this.#inFlight.delete(name);
    };
    return execution.then(
      (result) => (end(), result),
      (error: unknown) => {
        end();
        if (replay !== undefined && error instanceof AlreadyExecuted) return replay(error.stored);
        throw error;
      },
    );
  }
}

/** A write under an idempotency key. */
export class IdempotentWrite {
  readonly #store: Store;
  readonly #cipher: DocumentCipher;
  readonly #owner: Owner;
  readonly #authorizer: Authorizer;
  readonly #name: string;
  readonly #fingerprint: string;
  /** The storage key that the latest call of `check` read. */
  #checked: string | undefined;

  constructor(
    store: Store,
    cipher: DocumentCipher,
    {
      owner,
      authorizer,
      name,
      fingerprint,
    }: Readonly<{ owner: Owner; authorizer: Authorizer; name: string; fingerprint: string }>,
  ) {
    this.#store = store;
    this.#cipher = cipher;
    this.#owner = owner;
    this.#authorizer = authorizer;
    this.#name = name;
    this.#fingerprint = fingerprint;
  }

  /**
   * Looks up the record. If the request was already executed, throws an error that makes `once` replay
   * the response.
   */
  async find(): Promise<void> {
    await this.#learnNamespace();
    const key = this.#keyIn(this.#store.catalog());
    await this.#replayAny(await this.#store.findIdempotencyRecord(key));
  }

  /**
   * Like `find`, but reads in the transaction that will write; it may run concurrently with the work.
   */
  check(transaction: Transaction): Awaitable<void> {
    this.#checked = this.#keyIn(transaction.catalog);
    return andThen(transaction.findIdempotencyRecord(this.#checked), (known) =>
      this.#replayAny(known),
    );
  }

  /** The key for the response of a request whose first commit has stored none. */
  get continuation(): IdempotentWrite {
    // No Idempotency-Key contains a line break. The end of the name is kept, because it may choose the shard.
    const name = this.#name.replace('/', '/response\n');
    const parts = {
      owner: this.#owner,
      authorizer: this.#authorizer,
      fingerprint: this.#fingerprint,
    };
    return new IdempotentWrite(this.#store, this.#cipher, { ...parts, name });
  }

  /** Adds the idempotency record to the transaction. Only `Session.commit` calls this. */
  putRecord(transaction: Transaction, { text, quotes }: IdempotentResponse): void {
    const key = this.#keyIn(transaction.catalog);
    if (key !== (this.#checked ?? key))
      throw themisError('WRITE_CONFLICT', {
        message: 'the placement of the namespace was changed during the transaction; run it again',
      });
    if (text === undefined)
      return transaction.putIdempotencyRecord(key, {
        fingerprint: this.#fingerprint,
        body: begunBody,
      });
    const provisional = formatTimestamp(transaction.provisionalVersion);
    const stored: IdempotencyRecordBody =
      text.length > responseLengthMax
        ? { oversize: text.length }
        : indexOfText(text, provisional) >= 0
          ? { provisional, ...this.#stored(text, transaction) }
          : this.#stored(text, transaction);
    const rights = readRightsOf(
      withoutAuthorization(transaction).catalog,
      this.#owner,
      this.#authorizer,
    );
    const plain = stored.provisional === undefined ? stored.body : undefined;
    const claimsDigest = personOf(this.#owner.principal)?.claimsDigest;
    const body = (
      (rights ?? claimsDigest) === undefined
        ? (plain ?? stored)
        : { ...stored, ...(rights && { rights }), ...(claimsDigest && { claimsDigest }) }
    ) as Value;
    transaction.putIdempotencyRecord(key, {
      fingerprint: this.#fingerprint,
      body,
      redactedBody: quotes === 'nothing' ? undefined : redactedBody,
      // The record of a co-located namespace lies on the shard of its data.
      mayQuoteAnyShard:
        quotes === 'namespace' && !transaction.catalog.isColocated(this.#owner.namespace),
    });
  }

  /**
   * Determines the outcome of an earlier commit with the same idempotency key, which may still be in
   * flight. If that commit has stored its idempotency record, it succeeded, and `once` replays its
   * response. Otherwise this method writes a record under the same key, so that the earlier commit can
   * no longer succeed.
   *
   * @throws TRANSACTION_LOST once the commit is fenced off. After any other error the outcome is still
   * unknown.
   */
  async fence(): Promise<never> {
    await this.#learnNamespace();
    await runTransaction(this.#store, {}, async (transaction) => {
      await this.check(transaction);
      const fingerprint = fencedPrefix + this.#fingerprint;
      transaction.putIdempotencyRecord(this.#checked!, { fingerprint, body: null });
    });
    throw fencedOff();
  }

  #keyIn(catalog: Catalog): string {
    const { namespace } = this.#owner;
    return placedRecordKey(this.#name, catalog.isColocated(namespace) ? namespace : undefined);
  }

  /**
   * Refreshes this node's catalog if the namespace has no collections in it. The namespace may be new,
   * and this node must know whether it is co-located in order to find the idempotency record (I4).
   */
  async #learnNamespace(): Promise<void> {
    if (this.#store.catalog().collections(this.#owner.namespace).length === 0)
      await this.#store.syncCatalog();
  }

  /**
   * Encrypts the response if the namespace has encrypted attributes, because the response may quote
   * them.
   */
  #stored(
    text: string,
    transaction: Transaction,
  ): Pick<IdempotencyRecordBody, 'body' | 'encrypted'> {
    if (!encryptedNamespaces(withoutAuthorization(transaction).catalog).has(this.#owner.namespace))
      return { body: text };
    return {
      encrypted: this.#cipher.keyrings.encryptText(this.#owner.namespace, this.#name, text),
    };
  }

  /** @param known The record at the present place of the key (I4). */
  #replayAny(known: IdempotencyRecord | undefined): Awaitable<void> {
    if (known !== undefined || !this.#store.isNewlyColocated(this.#owner.namespace))
      return this.#replayIfRecorded(known);
    return this.#store
      .findIdempotencyRecord(this.#name)
      .then((earlier) => this.#replayIfRecorded(earlier));
  }

  #replayIfRecorded(known: IdempotencyRecord | undefined): Awaitable<void> {
    if (known === undefined) return;
    if (known.fingerprint === fencedPrefix + this.#fingerprint) throw fencedOff();
    if (known.fingerprint === this.#fingerprint) {
      const { hasBegun, encrypted, rights, claimsDigest, ...body } = bodyOf(known);
      if (hasBegun === true) return this.continuation.find().then(failAsBegun);
      const hasOtherClaims =
        claimsDigest !== undefined &&
        claimsDigest !== personOf(this.#owner.principal)?.claimsDigest;
      if (hasOtherClaims || !hasReadRights(this.#owner, this.#authorizer, rights))
        throw responseWithheld();
      if (encrypted === undefined) throw new AlreadyExecuted(storedResponseOf(known));
      const text = this.#cipher.keyrings.decryptText(this.#owner.namespace, this.#name, encrypted);
      throw new AlreadyExecuted(
        storedResponseOf({ ...known, body: objectFrom({ ...body, body: text }) }),
      );
    }
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'this Idempotency-Key was used before with another request; make a new key for each',
      details: { header: 'Idempotency-Key' },
    });
  }
}

/** Aborts the work of a retried request and carries the stored response to `once`. */
class AlreadyExecuted extends Error {
  readonly stored: StoredResponse;

  constructor(stored: StoredResponse) {
    super('the request was already executed');
    this.stored = stored;
  }
}

/** Returns the response to replay if `error` says that the request was executed before. */
export function storedResponseIn(error: unknown): StoredResponse | undefined {
  return error instanceof AlreadyExecuted ? error.stored : undefined;
}

const begunBody = objectFrom({ hasBegun: true });

function failAsBegun(): never {
  throw themisError('UNKNOWN_OUTCOME', {
    message:
      'the request with this Idempotency-Key has already begun, and may have committed some or all of its work; check the data, and use a new key to run it again',
    details: { header: 'Idempotency-Key', begun: true },
  });
}

/** The error for a retry that timed out waiting for the original request, which may still succeed. */
function firstRequestInFlight(cause: unknown): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: 'the first request with this Idempotency-Key is still in flight',
    cause,
  });
}

const fencedPrefix = 'fenced:';

function fencedOff(): Error {
  return themisError('TRANSACTION_LOST', {
    message:
      'the transaction is lost and will not commit: a node failed; begin it again, and commit with a new Idempotency-Key',
  });
}

/**
 * The error for a retry that may not see the stored response, because the user has lost permissions
 * since the original request or is using a more restricted API key, or a token with other claims.
 */
function responseWithheld(): Error {
  return themisError('PERMISSION_DENIED', {
    message:
      'the request with this Idempotency-Key was already executed; replaying its response requires all the read permissions and claims of the original request',
    details: { header: 'Idempotency-Key' },
  });
}

/** The maximum length of a stored response, in characters. */
export const responseLengthMax: number = 1024 * 1024;

const redactedBody = objectFrom({ isRedacted: true });

/** Returns the body that replaces a stored response, or undefined if the record has none. */
export function redactResponse(name: string, body: Value): Value | undefined {
  // A resumed import needs the records of its `ImportLedger`, in which only the errors quote data.
  if (
    /\/(line|part\/[^/]+)\/\d+@/.test(name) &&
    typeof body === 'string' &&
    body.startsWith('{"lastLine":')
  ) {
    const batch = JSON.parse(body) as { errors?: unknown[] };
    return batch.errors?.length ? JSON.stringify({ ...batch, errors: [] }) : undefined;
  }
  const isResponse =
    typeof body === 'string' ||
    (isObject(body) && (body['body'] ?? body['encrypted']) !== undefined);
  return isResponse ? redactedBody : undefined;
}

interface IdempotencyRecordBody {
  /** Set if the response is stored under the key's `continuation`, if at all. */
  readonly hasBegun?: boolean;
  readonly isRedacted?: boolean;
  readonly provisional?: string;
  readonly body?: string;
  /** Replaces `body` if the namespace has encrypted attributes. */
  readonly encrypted?: string;
  readonly oversize?: number;
  /** The read rights of the original request. Absent if it could read everything. */
  readonly rights?: ReadRights;
  /** See `Person`. */
  readonly claimsDigest?: string;
}

function storedResponseOf(record: IdempotencyRecord): StoredResponse {
  const { provisional, body: text = '', oversize, isRedacted } = bodyOf(record);
  const commit = record.timestamp!;
  const rev = formatTimestamp(commit);
  if (isRedacted === true) {
    throw themisError('LIMIT_EXCEEDED', {
      message: `the request was already executed (X-Themis-Commit-Token ${rev}); its response is not stored, because a purge has erased it, or a placement policy may keep its data off the shard of the Idempotency-Key; read the data instead, and give such requests the shardKey of their tenant`,
      details: { limit: 'stored response', token: rev },
    });
  }
  if (oversize !== undefined) {
    throw themisError('LIMIT_EXCEEDED', {
      message: `the request was already executed (X-Themis-Commit-Token ${rev}); its response had more than the ${responseLengthMax} characters that can be stored`,
      details: { limit: 'stored response', max: responseLengthMax, token: rev },
    });
  }
  return { text: provisional === undefined ? text : replaceText(text, provisional, rev), commit };
}

/** A response that needs no other field is stored as a string. */
function bodyOf({ body }: IdempotencyRecord): IdempotencyRecordBody {
  return typeof body === 'string' ? { body } : (body as IdempotencyRecordBody);
}
