import { createHmac, randomBytes } from 'node:crypto';
import { objectFrom, type ValueObject } from '@themisdb/base';
import {
  ensureSystemCollection,
  systemCollectionIn,
  systemNamespace,
  type OpenDatabase,
} from '@themisdb/database';
import { parseJson, themisError } from '@themisdb/protocol';
import { mustBePrimary, type CollectionInfo } from '@themisdb/catalog';
import {
  type RunOptions,
  runSchemaChange,
  runTransaction,
  type Timestamp,
  type Transaction,
  type TransactionSchema,
} from '@themisdb/storage';
import {
  type AuthRecord,
  type CounterRecord,
  isFullAdmin,
  mayRevoke,
  type RevocationRecord,
  type RoleRecord,
  type SigningKey,
  type TokenRecord,
  type UserRecord,
} from './auth-records.ts';
import { AuthSnapshot } from './auth-snapshot.ts';
import { homeKey, homeTokensEnd } from './home-key.ts';
import { hashToken } from './token.ts';

const collectionName = 'access';
const keyCollectionName = 'signing_key';
const removedSubjectsMax = 1000;

interface KnownRecord {
  readonly version: Timestamp;
  readonly record: AuthRecord;
}

/** A transaction over the auth records. Its reads see the records as they were when it started. */
export interface AuthChange {
  user(name: string): UserRecord | undefined;
  users(): readonly UserRecord[];
  tokens(): readonly TokenRecord[];
  roles(): readonly RoleRecord[];
  isRevoked(serial: string): boolean;
  readonly hasSecret: boolean;
  /** The same records, compiled for authorization. */
  snapshot(): AuthSnapshot;
  put(record: AuthRecord): Promise<void>;
  remove(record: AuthRecord): Promise<void>;
  /** Whether the writes so far can take rights away. A change without writes counts too, because it may repeat a failed revocation. */
  isRevocation(): boolean;
}

/**
 * Stores users, roles, tokens and revocations as documents in the system namespace, which clients cannot
 * access. They are replicated, backed up and restored like other documents.
 */
export class AuthStore {
  readonly #open: OpenDatabase;
  #lastChange: Timestamp = 0n;
  readonly #isSecured: boolean;
  /** A document that every change rewrites, so that other nodes can detect changes with one point read. */
  readonly #versionKey = homeKey('version');
  readonly #signingKeyKey = homeKey(keyCollectionName);
  readonly #keySalt: string;
  /** The committed records that were read last. An unchanged one keeps its identity, and so all that was computed from it. */
  #known: { readonly collectionId: number; readonly byKey: Map<string, KnownRecord> } | undefined;

  /**
   * @param isSecured Whether the server has certificates. If so, operators can administer it without any
   * user.
   * @param keySalt See `AuthStateOptions`.
   */
  constructor(open: OpenDatabase, isSecured: boolean, keySalt = '') {
    this.#keySalt = keySalt;
    this.#open = open;
    this.#isSecured = isSecured;
  }

  /** Undefined until the first change creates the collection. */
  get definition(): CollectionInfo | undefined {
    return this.#open.store.catalog().find(systemNamespace, collectionName);
  }

  get collectionId(): number | undefined {
    return this.definition?.id;
  }

  /** Gives the definition a new version on all shards, in a transaction of its own by default. See fence.ts. */
  async fence(schema?: TransactionSchema): Promise<void> {
    if (schema === undefined) {
      const wait = { namespace: systemNamespace, signal: this.#open.closing };
      return await runSchemaChange(this.#open, wait, (own) => this.fence(own));
    }
    const definition = schema.catalog().find(systemNamespace, collectionName);
    if (definition !== undefined) await schema.alterCollection(definition, {});
  }

  /**
   * Returns a value that changes with every write. It costs one point read.
   * @param maxLagMs The tolerated staleness. By default the local replica is read, even without a leader.
   */
  async version(maxLagMs: number = Infinity): Promise<string | undefined> {
    const { result } = await runTransaction(
      this.#open.store,
      this.#reading(maxLagMs),
      async (transaction) => {
        const collection = transaction.catalog.find(systemNamespace, collectionName);
        return collection && (await transaction.reader(collection).get(this.#versionKey))?.version;
      },
    );
    return result?.toString();
  }

  /** Returns the options for a read, which make it see all changes that this node has made. */
  #reading(maxLagMs: number): RunOptions {
    return { readOnly: true, maxLagMs, after: this.#lastChange };
  }

  /** A standby has logins and revocations of its own, but its users, roles and keys are the primary's. @throws READ_ONLY */
  mustOwnUsers(): void {
    mustBePrimary(this.#open.store.catalog());
  }

  async read(): Promise<AuthSnapshot> {
    const { result } = await runTransaction(
      this.#open.store,
      this.#reading(Infinity),
      async (transaction) =>
        this.#snapshotOf(await this.#stored(transaction), await this.#signingKey(transaction)),
    );
    return result;
  }

  async #signingKey(transaction: Transaction): Promise<SigningKey | undefined> {
    const collection = transaction.catalog.find(systemNamespace, keyCollectionName);
    const row = collection && (await transaction.reader(collection).get(this.#signingKeyKey));
    if (row === undefined) return undefined;
    const { id, secret } = row.document() as unknown as SigningKey;
    const salted = (text: string): string =>
      createHmac('sha256', text).update(this.#keySalt).digest('base64');
    return { id: salted(id).slice(0, 16), secret: salted(secret) };
  }

  /** Stores the key of the signed tokens. Unless `mayReplace` is set, a key that another node has just stored stays. */
  async putSigningKey(key: SigningKey, mayReplace: boolean): Promise<void> {
    await this.#mustExist();
    await ensureSystemCollection(this.#open, { name: keyCollectionName });
    const { timestamp } = await runTransaction(this.#open.store, {}, async (transaction) => {
      const writerOf = (name: string) => transaction.writer(systemCollectionIn(transaction, name));
      const writer = writerOf(keyCollectionName);
      if (mayReplace || (await this.#signingKey(transaction)) === undefined)
        await writer.put(objectFrom({ ...key, _key: this.#signingKeyKey }));
      await writerOf(collectionName).put(objectFrom({ _key: this.#versionKey }));
    });
    if (timestamp > this.#lastChange) this.#lastChange = timestamp;
  }

  #snapshotOf(records: readonly AuthRecord[], signingKey?: SigningKey): AuthSnapshot {
    return new AuthSnapshot(this.#isSecured, {
      signingKey,
      catalog: () => this.#open.store.catalog(),
      users: records.filter(isUser),
      tokens: records.filter(isToken),
      roles: records.filter(isRole),
      secret: records.find((one) => one.type === 'secret')?.secret,
      counter: records.find(isCounter),
      revocations: records.filter(isRevocation),
    });
  }

  /**
   * Runs `work` in one transaction.
   *
   * @throws LAST_ADMIN if the change would leave no administrator who can manage users.
   */
  async change<Result>(work: (change: AuthChange) => Promise<Result>): Promise<Result> {
    await this.#mustExist();
    const committed = await runTransaction(this.#open.store, {}, (transaction) =>
      this.changeWithin(transaction, work),
    );
    if (committed.timestamp > this.#lastChange) this.#lastChange = committed.timestamp;
    return committed.result;
  }

  #mustExist(): Promise<void> {
    return ensureSystemCollection(this.#open, { name: collectionName });
  }

  /** Like `change`, in the caller's transaction. All changes write one document, so they are serial at any isolation level. */
  async changeWithin<Result>(
    transaction: Transaction,
    work: (change: AuthChange) => Promise<Result>,
  ): Promise<Result> {
    await this.#mustExist();
    const collection = systemCollectionIn(transaction, collectionName);
    const records = await this.#stored(transaction);
    const before = new Map(records.map((record) => [keyOf(record), record]));
    const after = new Map(before);
    let snapshot: AuthSnapshot | undefined;
    const put = async (record: AuthRecord): Promise<unknown> =>
      transaction
        .writer(collection)
        .put(parseJson(JSON.stringify({ ...record, _key: homeKey(keyOf(record)) })) as ValueObject);
    const revocations: boolean[] = [];
    const result = await work({
      user: (name) => before.get(`user:${name}`) as UserRecord | undefined,
      users: () => records.filter(isUser),
      tokens: () => records.filter(isToken),
      roles: () => records.filter(isRole),
      isRevoked: (serial) => records.some((one) => isRevocation(one) && one.serial === serial),
      snapshot: () => (snapshot ??= this.#snapshotOf(records)),
      hasSecret: after.has('secret'),
      isRevocation: () => revocations.length === 0 || revocations.includes(true),
      async put(record) {
        revocations.push(mayRevoke(after.get(keyOf(record)), record));
        after.set(keyOf(record), record);
        await put(record);
      },
      async remove(record) {
        revocations.push(mayRevoke(record, undefined));
        if (after.delete(keyOf(record)))
          await transaction.writer(collection).remove(homeKey(keyOf(record)));
      },
    });
    const removed = records.filter(isUser).filter((each) => !after.has(keyOf(each)));
    if (removed.length > 0) await put(this.#counterAfter(removed, records));
    const staysOpen = [...records, ...after.values()].every(needsNoAdmin);
    if (!this.#isSecured && !staysOpen) mustHaveAdmin([...after.values()]);
    await transaction.writer(collection).put(objectFrom({ _key: this.#versionKey }));
    return result;
  }

  #counterAfter(removed: readonly UserRecord[], records: readonly AuthRecord[]): CounterRecord {
    const nowMs = this.#open.env.clock.nowMs();
    const removedSubjects = [
      ...(records.find(isCounter)?.removedSubjects ?? []),
      ...removed.flatMap(({ sso }) => (sso ? [[hashToken(sso.subject), nowMs] as const] : [])),
    ].slice(-removedSubjectsMax);
    return { type: 'counter', nextUserOid: this.#snapshotOf(records).nextUserOid, removedSubjects };
  }

  async #stored(transaction: Transaction): Promise<AuthRecord[]> {
    const collection = transaction.catalog.find(systemNamespace, collectionName);
    if (collection === undefined) return [];
    const ringRanges = [{ start: 0n, end: homeTokensEnd }];
    const known = this.#known?.collectionId === collection.id ? this.#known.byKey : undefined;
    const byKey = new Map<string, KnownRecord>();
    for await (const batch of transaction.reader(collection).scan({ ringRanges }))
      for (const row of batch) {
        const { uuid, version } = row;
        const last = known?.get(uuid);
        if (last?.version === version) byKey.set(uuid, last);
        else if ('type' in row.document())
          byKey.set(uuid, { version, record: row.document() as unknown as AuthRecord });
      }
    if (transaction.readOnly) this.#known = { collectionId: collection.id, byKey };
    return Array.from(byKey.values(), ({ record }) => record);
  }
}

export async function ensureSecret(change: AuthChange): Promise<void> {
  if (!change.hasSecret)
    await change.put({ type: 'secret', secret: randomBytes(32).toString('base64') });
}

/** The roles that SQL creates on an open server, and their logins. */
function needsNoAdmin(record: AuthRecord): boolean {
  if (isUser(record)) return record.leavesOpen === true;
  return isToken(record)
    ? record.kind === 'login'
    : record.type === 'counter' || record.type === 'secret';
}

function isUser(record: AuthRecord): record is UserRecord {
  return record.type === 'user';
}

function isCounter(record: AuthRecord): record is CounterRecord {
  return record.type === 'counter';
}

function isRole(record: AuthRecord): record is RoleRecord {
  return record.type === 'role';
}

function isToken(record: AuthRecord): record is TokenRecord {
  return record.type === 'token';
}

function isRevocation(record: AuthRecord): record is RevocationRecord {
  return record.type === 'revocation';
}

function keyOf(record: AuthRecord): string {
  switch (record.type) {
    case 'secret':
    case 'counter':
      return record.type;
    case 'user':
      return `user:${record.name}`;
    case 'role':
      return `role:${record.name}`;
    case 'token':
      return `token:${record.id}`;
    case 'revocation':
      return `revocation:${record.serial}`;
  }
}

function mustHaveAdmin(records: readonly AuthRecord[]): void {
  const users = records
    .filter(isUser)
    .filter(
      ({ leavesOpen, sql, password }) =>
        !leavesOpen && (sql === undefined || (sql.canLogIn && password !== undefined)),
    );
  if (users.some(({ grants }) => grants.some(isFullAdmin))) return;
  throw themisError('LAST_ADMIN', {
    message:
      'at least one user must have the role admin for all namespaces, so that users can still be managed',
  });
}
