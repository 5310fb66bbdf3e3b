import { hasCode } from '@themisdb/base';
import {
  allNamespaces,
  makeDatabase,
  systemNamespace,
  type Database,
  type DatabaseTransaction,
  type Grant,
  type OpenDatabase,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Store } from '@themisdb/storage';
import { AccessBook } from './access-book.ts';
import type {
  AccessRecord,
  RevocationRecord,
  RoleRecord,
  TokenRecord,
  UserRecord,
} from './access-records.ts';

const collectionName = 'access';
/** Written with every change, so that other nodes need to read only this to learn of one. */
const versionKey = 'version';

/** What a change of users and tokens sees, and does. */
export interface AccessChange {
  user(name: string): UserRecord | undefined;
  users(): readonly UserRecord[];
  tokens(): readonly TokenRecord[];
  roles(): readonly RoleRecord[];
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
    const found = await this.#database.collection(collectionName).get(versionKey);
    return found?._rev;
  }

  async read(): Promise<AccessBook> {
    const records = await allRecords(this.#database);
    return new AccessBook(this.#isSecured, {
      users: records.filter(isUser),
      tokens: records.filter(isToken),
      roles: records.filter(isRole),
      revocations: records.filter(isRevocation),
    });
  }

  /**
   * Runs `work` in one transaction. It sees all records as they are before the change. LAST_ADMIN if
   * nobody could manage users afterwards.
   */
  async change<Result>(work: (change: AccessChange) => Promise<Result>): Promise<Result> {
    await this.#database.createCollection({ name: collectionName }, { ifNotExists: true });
    return this.#database.transaction(async (transaction) => {
      const records = await allRecords(transaction);
      const after = new Map(records.map((record) => [keyOf(record), record]));
      const entities = transaction.collection(collectionName);
      const result = await work({
        user: (name) => records.filter(isUser).find((user) => user.name === name),
        users: () => records.filter(isUser),
        tokens: () => records.filter(isToken),
        roles: () => records.filter(isRole),
        async put(record) {
          after.set(keyOf(record), record);
          await entities.put(keyOf(record), { ...record });
        },
        async remove(record) {
          after.delete(keyOf(record));
          await entities.delete(keyOf(record));
        },
      });
      if (!this.#isSecured) mustHaveAdmin([...after.values()]);
      await entities.put(versionKey, {});
      return result;
    });
  }
}

async function allRecords(from: Pick<DatabaseTransaction, 'query'>): Promise<AccessRecord[]> {
  try {
    const text = `FOR record IN ${collectionName} FILTER record.type != null RETURN record`;
    return (await from.query(text).all()) as unknown as AccessRecord[];
  } catch (error) {
    if (hasCode(error, 'COLLECTION_NOT_FOUND')) return [];
    throw error;
  }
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
