import {
  hasServerKeys,
  type Catalog,
  type CollectionInfo,
  withServerKeys,
} from '@themisdb/catalog';
import {
  DecryptedRecord,
  type Decrypter,
  type TableReader,
  type TableWriter,
  type Transaction,
} from '@themisdb/storage';
import {
  type Authority,
  AuthorizedTransaction,
  type PolicyFrame,
} from '../access/authorized-transaction.ts';
import { type Authorizer, denial, mustBeAllowed } from '../access/permission.ts';
import { DecryptingReader, DecryptingWriter, type Decryption } from './decrypting-table.ts';
import type { DocumentCipher } from './document-cipher.ts';

/** An authorized transaction that also decrypts the records of the collections with encrypted attributes. */
export class DecryptingTransaction extends AuthorizedTransaction {
  readonly #cipher: DocumentCipher;
  readonly #authorizer: Authorizer;
  readonly #isInPolicy: boolean;

  constructor(
    inner: Transaction,
    authority: Authority,
    cipher: DocumentCipher,
    frame?: PolicyFrame,
  ) {
    super(inner, authority, frame);
    this.#cipher = cipher;
    this.#isInPolicy = (frame?.conditions.length ?? 0) > 0;
    this.#authorizer =
      this.principal.type === 'unrestricted' ? () => true : authority.privileges.isAllowed;
  }

  protected override wrap(
    inner: Transaction,
    authority: Authority,
    frame: PolicyFrame,
  ): Transaction {
    return new DecryptingTransaction(inner, authority, this.#cipher, frame);
  }

  protected override checkedReader(table: CollectionInfo): TableReader {
    const reader = super.checkedReader(table);
    // A policy reads its own table without privileges, and `bindPolicy` keeps it from the encrypted attributes.
    return table.encryption === undefined || (this.#isInPolicy && table.use?.privileges === '')
      ? reader
      : new DecryptingReader(reader, this.#decryptionOf(table));
  }

  override writer(table: CollectionInfo): TableWriter {
    const writer = super.writer(table);
    return table.encryption === undefined
      ? writer
      : new DecryptingWriter(writer, this.#decryptionOf(table));
  }

  #decryptionOf(table: CollectionInfo): Decryption {
    const { principal } = this;
    const { namespace, name } = table;
    const request = { permission: 'encrypted:read', namespace, collection: name } as const;
    const decrypts = hasServerKeys(table) && this.#authorizer(principal, request);
    const mustDecrypt = (): void => {
      if (hasServerKeys(table))
        mustBeAllowed({ principal, namespace }, 'encrypted:read', this.#authorizer, name);
    };
    // A policy must not decide by ciphertext, so it fails if it needs a value that its reader may not decrypt.
    const cipher = decrypts
      ? this.#cipher
      : this.#isInPolicy && hasServerKeys(table) && refusing(() => denial(principal, request));
    // The store itself decrypts points, and the records of series have only tags.
    const hasEncryptedRecords = table.model !== 'timeseries';
    return {
      table,
      cipher: this.#cipher,
      seen: () => this.catalog.byId(table.id) ?? table,
      decrypted: (record) =>
        record && cipher && hasEncryptedRecords
          ? new DecryptedRecord(record, table, cipher)
          : record,
      mustDecrypt,
    };
  }
}

function refusing(refusal: () => Error): Decrypter {
  const decrypt = (): never => {
    throw refusal();
  };
  return { decrypt, decryptValue: decrypt };
}

const encrypting = new WeakMap<Catalog, ReadonlySet<string>>();

/** The namespaces in which the server encrypts attributes. */
export function encryptedNamespaces(catalog: Catalog): ReadonlySet<string> {
  let known = encrypting.get(catalog);
  if (known === undefined) {
    known = new Set(catalog.lookupEverywhere(withServerKeys).map(({ namespace }) => namespace));
    encrypting.set(catalog, known);
  }
  return known;
}
