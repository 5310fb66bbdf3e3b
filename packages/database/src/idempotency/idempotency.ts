import { objectFrom, ShortLivedMap, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  formatTimestamp,
  type RememberedAnswer,
  type Store,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';
import { ungated } from '../access/gated-transaction.ts';
import type { Decide } from '../access/permission.ts';
import { nameOf, type Owner } from '../access/principal.ts';
import { hasReadRights, readRightsOf, type ReadRights } from '../access/read-rights.ts';
import type { Caller } from '../caller.ts';
import { encryptedNamespaces } from '../encryption/decrypting-transaction.ts';
import type { DocumentCipher } from '../encryption/document-cipher.ts';

/** The name of a stored answer: a key of one principal must not give the answer of another. */
export function answerName({ namespace, principal }: Owner, key: string): string {
  const whose = principal.type === 'anyone' ? '' : `${nameOf(principal)}/`;
  return `${namespace}/${whose}${key}`;
}

/** The stored answer of an earlier request. */
export interface KeptAnswer {
  /** The answer as JSON or another text format. */
  readonly text: string;
  readonly commit: Timestamp;
}

/**
 * Idempotency keys: a write that is repeated with its key takes effect once and always gets the same
 * answer. The answer is stored in the same commit as the write. A different request with the same key
 * is refused with IDEMPOTENCY_MISMATCH. Errors are not stored: the write had no effect and may be tried
 * again.
 */
export class Idempotency {
  readonly #store: Store;
  readonly #cipher: DocumentCipher;
  readonly #decide: Decide;
  /** Keys of running requests: a repetition waits until the first request has ended. */
  readonly #busy = new ShortLivedMap<string, Promise<unknown>>();

  constructor(store: Store, cipher: DocumentCipher, decide: Decide) {
    this.#store = store;
    this.#cipher = cipher;
    this.#decide = decide;
  }

  /**
   * Runs `work`, which must call `find` or `check` of the key before it commits. If they find a stored
   * answer, the result is made from it by `replay`. Without a key this just runs `work`.
   */
  async once<Result>(
    caller: Caller,
    work: (key: KeyedWrite | undefined) => Promise<Result>,
    replay: (kept: KeptAnswer) => Result,
  ): Promise<Result> {
    const { idempotency } = caller;
    if (idempotency === undefined) return work(undefined);
    const name = answerName(caller, idempotency.key);
    for (let other = this.#busy.get(name); other !== undefined; other = this.#busy.get(name)) {
      await caller.wait(other.catch(() => undefined)).catch((error: unknown) => {
        throw firstUnderWay(error);
      });
    }
    const turn = work(
      new KeyedWrite(this.#store, this.#cipher, {
        owner: caller,
        decide: this.#decide,
        name,
        fingerprint: idempotency.fingerprint,
      }),
    );
    this.#busy.set(name, turn);
    try {
      return await turn;
    } catch (error) {
      if (error instanceof CarriedOut) return replay(error.kept);
      throw error;
    } finally {
      this.#busy.delete(name);
    }
  }
}

/** A write under an idempotency key. */
export class KeyedWrite {
  readonly #store: Store;
  readonly #cipher: DocumentCipher;
  readonly #owner: Owner;
  readonly #decide: Decide;
  readonly #name: string;
  readonly #fingerprint: string;

  constructor(
    store: Store,
    cipher: DocumentCipher,
    {
      owner,
      decide,
      name,
      fingerprint,
    }: Readonly<{ owner: Owner; decide: Decide; name: string; fingerprint: string }>,
  ) {
    this.#store = store;
    this.#cipher = cipher;
    this.#owner = owner;
    this.#decide = decide;
    this.#name = name;
    this.#fingerprint = fingerprint;
  }

  /** Ends the work if an earlier request with this key has succeeded. */
  async find(): Promise<void> {
    this.#endIfKnown(await this.#store.findAnswer(this.#name));
  }

  /**
   * Like `find`, but reads in the transaction that will write; it may run concurrently with the work.
   */
  async check(transaction: Transaction): Promise<void> {
    this.#endIfKnown(await transaction.findAnswer(this.#name));
  }

  /**
   * Stores the answer; call it before the commit. Provisional versions in `text` are replaced when it
   * is read.
   */
  remember(transaction: Transaction, text: string): void {
    const kept: StoredAnswer =
      text.length > keptMax
        ? { oversize: text.length }
        : {
            provisional: formatTimestamp(transaction.provisionalVersion),
            ...this.#stored(text, transaction),
          };
    const rights = readRightsOf(ungated(transaction).catalog, this.#owner, this.#decide);
    const body = { ...kept, ...(rights && { rights }) } as ValueObject;
    transaction.rememberAnswer(this.#name, { fingerprint: this.#fingerprint, body });
  }

  /**
   * Settles a commit that may still be on its way. It either has stored its answer, which ends the work,
   * or finds its key taken from now on and fails: then this rejects with TRANSACTION_LOST. Any other error
   * leaves the outcome open.
   */
  async fence(): Promise<never> {
    await this.#store.refresh();
    const transaction = this.#store.begin({});
    try {
      await this.check(transaction);
      const fingerprint = fencedPrefix + this.#fingerprint;
      transaction.rememberAnswer(this.#name, { fingerprint, body: null });
      await transaction.commit();
    } finally {
      transaction.rollback();
    }
    throw fencedOff();
  }

  /** The answer may repeat what is encrypted in the documents. */
  #stored(text: string, transaction: Transaction): Pick<StoredAnswer, 'body' | 'encrypted'> {
    if (!encryptedNamespaces(ungated(transaction).catalog).has(this.#owner.namespace))
      return { body: text };
    return {
      encrypted: this.#cipher.keyrings.encryptText(this.#owner.namespace, this.#name, text),
    };
  }

  #endIfKnown(known: RememberedAnswer | undefined): void {
    if (known === undefined) return;
    if (known.fingerprint === fencedPrefix + this.#fingerprint) throw fencedOff();
    if (known.fingerprint === this.#fingerprint) {
      const { encrypted, rights, ...body } = known.body as StoredAnswer;
      if (!hasReadRights(this.#owner, this.#decide, rights)) throw answerWithheld();
      if (encrypted === undefined) throw new CarriedOut(keptOf(known));
      const text = this.#cipher.keyrings.decryptText(this.#owner.namespace, this.#name, encrypted);
      throw new CarriedOut(keptOf({ ...known, body: objectFrom({ ...body, body: text }) }));
    }
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'this Idempotency-Key was used before with another request; make a new key for each',
      details: { header: 'Idempotency-Key' },
    });
  }
}

/** Thrown to end the work of a repeated request. */
class CarriedOut extends Error {
  readonly kept: KeptAnswer;

  constructor(kept: KeptAnswer) {
    super('the request was carried out before');
    this.kept = kept;
  }
}

/** The repetition did nothing, but the first request may still succeed. */
function firstUnderWay(cause: unknown): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: 'the first request under this Idempotency-Key is still under way',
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

/** The user has lost rights since the first request, or repeats it with an API key that has fewer. */
function answerWithheld(): Error {
  return themisError('PERMISSION_DENIED', {
    message:
      'the request with this Idempotency-Key was carried out before; its answer needs all the rights to read that it was sent with then',
    details: { header: 'Idempotency-Key' },
  });
}

/** The longest answer that is stored, in characters. */
const keptMax = 1024 * 1024;

interface StoredAnswer {
  readonly provisional?: string;
  readonly body?: string;
  /** In the place of `body` where the namespace has encrypted attributes. */
  readonly encrypted?: string;
  readonly oversize?: number;
  /** What the first request could read, unless that was everything. */
  readonly rights?: ReadRights;
}

function keptOf({ body, timestamp }: RememberedAnswer): KeptAnswer {
  const { provisional, body: text = '', oversize } = body as StoredAnswer;
  const commit = timestamp!;
  const rev = formatTimestamp(commit);
  if (oversize !== undefined) {
    throw themisError('LIMIT_EXCEEDED', {
      message: `the request was carried out before (X-Themis-Token ${rev}); its answer of ${oversize} characters was too long to be kept`,
      details: { limit: 'kept answer', max: keptMax, token: rev },
    });
  }
  return { text: provisional === undefined ? text : text.replaceAll(provisional, rev), commit };
}
