import { objectFrom, type ValueObject } from '@themisdb/base';
import {
  allNamespaces,
  makeDatabase,
  systemNamespace,
  type Database,
  type Grant,
  type OpenDatabase,
} from '@themisdb/database';
import { parseJson, themisError } from '@themisdb/protocol';
import { runTransaction, type Store, type StoredRecord, type Transaction } from '@themisdb/storage';
import { AccessBook } from './access-book.ts';
import type {
  AccessRecord,
  RevocationRecord,
  RoleRecord,
  TokenRecord,
  UserRecord,
} from './access-records.ts';
import { homeKey, homeTokensEnd } from './home-key.ts';

const collectionName = 'access';

/** What a change of users and tokens sees, and does. */
export interface AccessChange {
  user(name: string): UserRecord | undefined;
  users(): readonly UserRecord[];
  tokens(): readonly TokenRecord[];
  roles(): readonly RoleRecord[];
  isRevoked(serial: string): boolean;
  readonly hasSecret: boolean;
  put(record: AccessRecord): Promise<void>;
  remove(record: AccessRecord): Promise<void>;
}

/**
 * Users, API keys and logins, which are entities of a namespace that no request reaches. They are
 * replicated, backed up and restored like all others.
 */
export class AccessStore {
  readonly #open: OpenDatabase;
  readonly #replica: Store;
  readonly #database: Database;
  readonly #isSecured: boolean;
  /** Written with every change, so that other nodes need to read only this to learn of one. */
  readonly #versionKey = homeKey('version');

  /** `isSecured` for a server with certificates, which has an administrator without any user. */
  constructor(open: OpenDatabase, replica: Store, isSecured: boolean) {
    this.#replica = replica;
    this.#open = open;
    this.#isSecured = isSecured;
    this.#database = makeDatabase(open, systemNamespace);
  }

  /** Identifies the collection; undefined as long as there has never been a user. */
  get collectionId(): number | undefined {
    // A store over several shards shows the catalogue of its last read, which may be long ago.
    return (
      this.#replica.catalog().find(systemNamespace, collectionName) ??
      this.#open.store.catalog().find(systemNamespace, collectionName)
    )?.id;
  }

  /** Changes with every write. It costs one point read. */
  async version(): Promise<string | undefined> {
    const found = await this.#database.collection(collectionName).get(this.#versionKey);
    return found?._rev;
  }

  async read(): Promise<AccessBook> {
    const { result } = await runTransaction(this.#open.store, { readOnly: true }, (transaction) =>
      this.#stored(transaction),
    );
    const records = recordsOf(result.rows);
    return new AccessBook(this.#isSecured, {
      users: records.filter(isUser),
      tokens: records.filter(isToken),
      roles: records.filter(isRole),
      secret: records.find((one) => one.type === 'secret')?.secret,
      revocations: records.filter(isRevocation),
    });
  }

  /**
   * Runs `work` in one transaction. It sees all records as they are before the change. LAST_ADMIN if
   * nobody could manage users afterwards.
   */
  async change<Result>(work: (change: AccessChange) => Promise<Result>): Promise<Result> {
    await this.#database.createCollection({ name: collectionName }, { ifNotExists: true });
    const committed = await runTransaction(this.#open.store, {}, async (transaction) => {
      const { rows, isAtHome } = await this.#stored(transaction);
      const records = recordsOf(rows);
      const after = new Map(records.map((record) => [keyOf(record), record]));
      const collection = transaction.catalog.find(systemNamespace, collectionName)!;
      const put = (record: AccessRecord): Promise<unknown> =>
        transaction.put(
          collection,
          parseJson(JSON.stringify({ ...record, _key: homeKey(keyOf(record)) })) as ValueObject,
        );
      if (!isAtHome) {
        for (const { uuid } of rows) await transaction.remove(collection, uuid);
        for (const record of records) await put(record);
      }
      const result = await work({
        user: (name) => records.filter(isUser).find((user) => user.name === name),
        users: () => records.filter(isUser),
        tokens: () => records.filter(isToken),
        roles: () => records.filter(isRole),
        isRevoked: (serial) => records.some((one) => isRevocation(one) && one.serial === serial),
        hasSecret: after.has('secret'),
        async put(record) {
          after.set(keyOf(record), record);
          await put(record);
        },
        async remove(record) {
          if (after.delete(keyOf(record)))
            await transaction.remove(collection, homeKey(keyOf(record)));
        },
      });
      if (!this.#isSecured) mustHaveAdmin([...after.values()]);
      await transaction.put(collection, objectFrom({ _key: this.#versionKey }));
      return result;
    });
    return committed.result;
  }

  /** Earlier versions spread the records over all shards. They stay there until the next change. */
  async #stored(transaction: Transaction): Promise<{ rows: StoredRecord[]; isAtHome: boolean }> {
    const collection = transaction.catalog.find(systemNamespace, collectionName);
    if (collection === undefined) return { rows: [], isAtHome: true };
    const isAtHome = (await transaction.get(collection, this.#versionKey)) !== undefined;
    const rows: StoredRecord[] = [];
    for await (const batch of transaction.scan(
      collection,
      isAtHome ? { tokensEnd: homeTokensEnd } : {},
    ))
      rows.push(...batch);
    return { rows, isAtHome };
  }
}

function recordsOf(rows: readonly StoredRecord[]): AccessRecord[] {
  return rows
    .map((row) => row.document())
    .filter((one) => 'type' in one) as unknown as AccessRecord[];
}

function isUser(record: AccessRecord): record is UserRecord {
  return record.type === 'user';
}

function isRole(record: AccessRecord): record is RoleRecord {
  return record.type === 'role';
}

function isToken(record: AccessRecord): record is TokenRecord {
  return record.type === 'token';
}

function isRevocation(record: AccessRecord): record is RevocationRecord {
  return record.type === 'revocation';
}

function keyOf(record: AccessRecord): string {
  switch (record.type) {
    case 'secret':
      return 'secret';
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

function mustHaveAdmin(records: readonly AccessRecord[]): void {
  const users = records.filter(isUser);
  if (users.some(({ grants }) => grants.some(isFullAdmin))) return;
  throw themisError('LAST_ADMIN', {
    message:
      'there must be a user with the role admin for all namespaces, or nobody could manage users',
  });
}

function isFullAdmin({ role, namespaces, collections }: Grant): boolean {
  return role === 'admin' && collections === undefined && namespaces.includes(allNamespaces);
}
