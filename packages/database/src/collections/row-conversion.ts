import {
  attribute,
  awaited,
  isThemisError,
  makeObject,
  perform,
  thresholds,
  type Task,
  type ValueObject,
} from '@themisdb/base';
import {
  type CollectionInfo,
  encryptionOf,
  hasServerKeys,
  mustPrefix,
  shownNameOf,
} from '@themisdb/catalog';
import { convertValue } from '@themisdb/models';
import { type ErrorCode, isUuid, themisError } from '@themisdb/protocol';
import { hasShardKeyForm } from '@themisdb/sharding';
import {
  OffendingRow,
  type CollectionRules,
  type Loader,
  type LoadOptions,
  type StoredRecord,
  type WriteOrigin,
} from '@themisdb/storage';
import type { DocumentCipher } from '../encryption/document-cipher.ts';
import type { ChangePlan } from './collection-change.ts';
import { PartialRewrite } from './partial-rewrite.ts';

/** Returns the stored attributes of an entity, decrypted. */
export function plaintextOf(
  cipher: DocumentCipher,
  collection: CollectionInfo,
  row: StoredRecord,
): ValueObject {
  const document = makeObject();
  for (const [name, value] of Object.entries(row.document()))
    if (name !== '_id' && name !== '_rev' && name !== '_urn') document[name] = value;
  return hasServerKeys(collection) ? cipher.decrypt(collection, row.uuid, document) : document;
}

/** Adds the key of the offending entity to the error that has prevented a change of its collection. */
export function refusalOf(old: CollectionInfo, error: unknown, document: ValueObject): unknown {
  if (!isThemisError(error) || error.retryable) return error;
  const key = document['_key'];
  return themisError(error.code as ErrorCode, {
    message: `${shownNameOf(old)} was not changed, because of the entity with the key ${JSON.stringify(key)}: ${error.message}`,
    details: { ...error.details, key },
    cause: new OffendingRow(document),
  });
}

interface Rewrite {
  readonly old: CollectionInfo;
  readonly target: CollectionInfo;
  readonly plan: ChangePlan;
  /** The rules that the new rows have to pass. */
  readonly rules: CollectionRules | undefined;
  readonly origin: WriteOrigin;
  readonly cipher: DocumentCipher;
}

/** Turns the rows of a table into those of its rewritten copy. */
export class RowConversion {
  readonly rewrite: Rewrite;
  readonly #partial: PartialRewrite | undefined;

  constructor(rewrite: Rewrite) {
    this.rewrite = rewrite;
    this.#partial = PartialRewrite.tryCreate(rewrite.old, rewrite.plan, rewrite.rules);
  }

  get loadOptions(): LoadOptions {
    return {
      rewrites: this.#partial?.source,
      refusal: (error, _, document) => refusalOf(this.rewrite.old, error, document),
    };
  }

  async load(loader: Loader, rows: readonly StoredRecord[]): Promise<void> {
    const { old, plan, origin, cipher } = this.rewrite;
    for (const row of rows) {
      if (plan.getsShardKey) mustHavePlainUuid(old, row);
      const partial = row.byteLength <= thresholds.partialRowBytesMax ? this.#partial : undefined;
      const inputs = partial?.inputsOf(row) ?? plaintextOf(cipher, old, row);
      const converting = perform(this.#compute(inputs));
      const converted = converting instanceof Promise ? await converting : converting;
      try {
        const computed = partial?.tryPrepare(inputs, converted, origin);
        const copying = computed !== undefined && loader.addRewritten(row, computed);
        if (copying instanceof Promise ? await copying : copying) continue;
        const whole = partial === undefined ? inputs : plaintextOf(cipher, old, row);
        await loader.add(this.#prepare(whole, converted), 0);
      } catch (error) {
        throw refusalOf(old, error, plaintextOf(cipher, old, row));
      }
    }
  }

  /** Returns the new row, with its `_key`. */
  async convert(row: StoredRecord): Promise<ValueObject> {
    const { old, plan, cipher } = this.rewrite;
    if (plan.getsShardKey) mustHavePlainUuid(old, row);
    const document = plaintextOf(cipher, old, row);
    const converted = await perform(this.#compute(document));
    try {
      return this.#prepare(document, converted);
    } catch (error) {
      throw refusalOf(old, error, document);
    }
  }

  *#compute(inputs: ValueObject): Task<ValueObject> {
    const converted = makeObject();
    for (const [name, conversion] of this.rewrite.plan.conversions ?? []) {
      const value = conversion.compute(inputs);
      converted[name] = value instanceof Promise ? yield* awaited(value) : value;
    }
    return converted;
  }

  #prepare(whole: ValueObject, converted: ValueObject): ValueObject {
    const { target, plan, rules, origin } = this.rewrite;
    const document = Object.assign(makeObject(), this.#renamed(whole), converted);
    if (plan.encrypts) this.#mustHaveGeneratedKey(whole);
    if (plan.getsShardKey && target.sql?.primaryKey === undefined)
      document['_key'] = `${mustPrefix(target, document)}:${whole['_key'] as string}`;
    return rules?.prepare(document, { operation: 'insert', origin }) ?? document;
  }

  /** A table that has dropped its primary key keeps the values of that key in `_key`, which is not encrypted. */
  #mustHaveGeneratedKey(row: ValueObject): void {
    const { old, target } = this.rewrite;
    if (old.sql === undefined || old.columns === undefined || target.sql?.primaryKey !== undefined)
      return;
    const key = row['_key'] as string;
    const isCopied = (name: string): boolean =>
      row[name] === key && encryptionOf(target, name) !== undefined;
    if (
      isUuid(key.slice(key.lastIndexOf(':') + 1)) &&
      !old.columns.some(({ name }) => isCopied(name))
    )
      return;
    throw themisError('INVALID_FIELD', {
      message:
        'its _key stems from a former primary key, and would stay in plaintext; add another primary key first',
    });
  }

  #renamed(document: ValueObject): ValueObject {
    const { old, plan } = this.rewrite;
    const { columns, sql } = plan.spec;
    // When a collection gets columns for the first time, no attribute is dropped. The rules reject
    // any attribute that the columns do not declare.
    if (columns === undefined || old.columns === undefined) return document;
    const row = makeObject();
    const ends = sql === undefined || old.type === 'edge' ? ['_from', '_to'] : [];
    // The `_key` is recomputed from the primary key.
    for (const name of [...(sql?.primaryKey ? [] : ['_key']), ...ends])
      if (Object.hasOwn(document, name)) row[name] = document[name]!;
    for (const [name, value] of plan.missingValues) row[name] = value;
    for (const [from, to] of plan.kept) row[to] = attribute(document, from);
    for (const column of columns) {
      const { name, generated } = column;
      if (Object.hasOwn(row, name))
        row[name] =
          generated !== undefined && !plan.keptGenerated.has(name)
            ? null
            : column.sql
              ? row[name]!
              : convertValue(row[name]!, column);
    }
    return row;
  }
}

/** Only its version tells the former URN of a row from a new one. */
function mustHavePlainUuid(table: CollectionInfo, { uuid }: StoredRecord): void {
  if (hasShardKeyForm(uuid))
    throw themisError('INVALID_SHARD_KEY', {
      message: `${shownNameOf(table)} cannot get a shard key, because the key ${uuid} is a UUID of version 8, whose URN would stop working; copy the rows into a new table`,
    });
}
