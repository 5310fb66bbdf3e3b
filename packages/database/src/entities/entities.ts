import { shownNameOf } from '@themisdb/catalog';
import { andThen, type Awaitable, type ValueObject } from '@themisdb/base';
import { themisError, type WriteResponse } from '@themisdb/protocol';
import type { StoredRecord, Transaction, WriteOptions } from '@themisdb/storage';
import { mustBeExternal } from '@themisdb/models';
import { mustTable } from '../lookup/must-collection.ts';
import type { ResultCodec, ResultForRev, Session, Written } from '../session/session.ts';
import { resolveReference, type EntityReference, type Target } from '../lookup/reference.ts';
import { removedEntity, returning, writtenEntity, type Returns } from './written-entity.ts';
import { writeIn, type WriteEntityOptions } from './write-entity.ts';
import { responseCodec } from './response-codec.ts';

/** The entity, or undefined if it does not exist. Throws the errors of `resolveReference`. */
export function findEntity(
  session: Session,
  reference: EntityReference,
): Promise<StoredRecord | undefined> {
  return session.read((transaction) => {
    const { collection, uuid } = resolveReference(
      transaction.catalog,
      session.namespace,
      reference,
    );
    return transaction.reader(collection).get(uuid);
  });
}

/** Encoding a larger entity can take a noticeable part of a turn of the event loop. */
const largeEntityBytes = 64 * 1024;

/** Reads one entity. @throws ENTITY_NOT_FOUND, or the errors of `resolveReference`. */
export function getEntity(session: Session, reference: EntityReference): Promise<StoredRecord> {
  return session.read(async (transaction) => {
    const target = resolveReference(transaction.catalog, session.namespace, reference);
    const found = await transaction.reader(target.collection).get(target.uuid);
    if (found === undefined) throw entityNotFound(target);
    // Reads that end together would also be encoded together.
    if (found.byteLength > largeEntityBytes) await session.timeSlice().pause();
    return found;
  });
}

/** Writes one entity; the result has `_old_rev` unless it was created. */
export function writeEntity(
  session: Session,
  reference: EntityReference,
  document: ValueObject,
  how: WriteEntityOptions & { readonly returns?: Returns },
): Promise<Written<WriteResponse>> {
  return writeOne(
    session,
    reference,
    how.returns,
    (transaction, target) =>
      andThen(writeIn(transaction, target, document, how), (result) =>
        writtenEntity(result, how.returns),
      ),
    responseCodec(how.returns),
  );
}

/** Removes one entity; the result describes the removed version. @throws ENTITY_NOT_FOUND */
export function removeEntity(
  session: Session,
  reference: EntityReference,
  { returns = {}, ...options }: WriteOptions & { readonly returns?: Returns } = {},
): Promise<Written<WriteResponse>> {
  return writeOne(session, reference, returns, async (transaction, { collection, uuid, key }) => {
    const result = await transaction.writer(collection).remove(uuid, { ...options, key });
    const removed = removedEntity(result, returns);
    return () => removed;
  });
}

/** Creates an entity with the document's `_key`, or a generated one. @throws KEY_EXISTS */
export function insertEntity(
  session: Session,
  collection: string,
  document: ValueObject,
  returns: Returns = {},
): Promise<Written<WriteResponse>> {
  return session.write(
    (transaction) => {
      const { catalog } = transaction;
      const info = returning(mustTable(catalog, session.namespace, collection), catalog, returns);
      return andThen(transaction.writer(info).insert(mustBeExternal(info, document)), (result) =>
        writtenEntity(result, returns),
      );
    },
    { isSingle: true, codec: responseCodec(returns) },
  );
}

function writeOne(
  session: Session,
  reference: EntityReference,
  returns: Returns | undefined,
  work: (transaction: Transaction, target: Target) => Awaitable<ResultForRev<WriteResponse>>,
  codec?: ResultCodec<WriteResponse>,
): Promise<Written<WriteResponse>> {
  return session.write(
    (transaction) => {
      const { catalog } = transaction;
      const target = resolveReference(catalog, session.namespace, reference);
      const collection = returning(target.collection, catalog, returns);
      return work(
        transaction,
        collection === target.collection ? target : { ...target, collection },
      );
    },
    { entity: reference, codec },
  );
}

export function entityNotFound({ collection, uuid, key }: Target): Error {
  const name = key === undefined ? `uuid ${uuid}` : `key ${JSON.stringify(key)}`;
  return themisError('ENTITY_NOT_FOUND', {
    message: `collection ${shownNameOf(collection)} has no entity with the ${name}`,
    details: { collection: collection.name },
  });
}
