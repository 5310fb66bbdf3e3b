import type { ValueObject } from '@themisdb/base';
import { withReturnedRows, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import type { EntityMeta, WriteResponse } from '@themisdb/protocol';
import {
  formatTimestamp,
  PathReader,
  type StoredRecord,
  type WriteResult,
} from '@themisdb/storage';
import { externalDocument } from '@themisdb/models';

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };

/** Which documents the result of a write includes, besides the system attributes. */
export interface Returns {
  readonly new?: boolean | undefined;
  readonly old?: boolean | undefined;
}

/** Names the collection of a write so that its caller must be allowed to read the documents that it gets. */
export function returning(
  collection: CollectionInfo,
  catalog: Catalog,
  returns: Returns = {},
): CollectionInfo {
  return returns.new === true || returns.old === true
    ? withReturnedRows(collection, catalog)
    : collection;
}

/** The result of writing one entity; it has `_old_rev` if the entity existed before. */
export function writtenEntity(
  result: WriteResult,
  returns: Returns = {},
): (rev: string) => Writable<WriteResponse> {
  if (result.isSkipped === true) return skippedEntity.bind(undefined, result, returns);
  const { before, after } = result;
  const old = returns.old === true ? before && externalDocument(before) : undefined;
  const oldRev = before && formatTimestamp(before.version);
  const written = after!;
  const [_key, _id, _urn] = namesOf(written);
  return (_rev) => {
    const response: Writable<WriteResponse> = { _key, _id, _rev, _urn };
    if (oldRev !== undefined) response._old_rev = oldRev;
    if (returns.new === true) response.new = atVersion(externalDocument(written), _rev);
    if (old !== undefined) response.old = old;
    return response;
  };
}

/** The entity after a write. It is marked if a trigger has suppressed the write. */
export function documentAfter({ after, isSkipped }: WriteResult): ValueObject {
  return isSkipped === true
    ? { ...externalDocument(after!), _skipped: true }
    : externalDocument(after!);
}

function skippedEntity(result: WriteResult, returns: Returns, rev?: string): WriteResponse {
  const { before, after } = result;
  return {
    ...metaOfRecord(after!),
    ...(before === undefined && { _rev: rev! }),
    _skipped: true,
    ...(returns.new === true && { new: documentAfter(result) }),
    ...(returns.old === true && before && { old: documentAfter(result) }),
  };
}

/** The result of a removal; `_rev` is the version that was removed. */
export function removedEntity(result: WriteResult, returns: Returns): WriteResponse {
  if (result.isSkipped === true) return skippedEntity(result, returns);
  const record = result.before!;
  const meta = metaOfRecord(record);

  return returns.old === true ? { ...meta, old: externalDocument(record) } : meta;
}

const namesReader = new PathReader(['_key', '_id', '_urn'].map((name) => ({ steps: [name] })));

function namesOf(record: StoredRecord): readonly [key: string, id: string, urn: string] {
  const names: [string, string, string] = ['', '', ''];
  record.readPaths(namesReader, names);
  return names;
}

/** Reads the system attributes from the encoded record, without decoding the whole document. */
function metaOfRecord(record: StoredRecord): EntityMeta {
  const [_key, _id, _urn] = namesOf(record);
  return { _key, _id, _rev: formatTimestamp(record.version), _urn };
}

/** The document with `_rev` set to `rev`; until the commit, records have a provisional version. */
function atVersion(document: ValueObject, rev: string): ValueObject {
  return document['_rev'] === rev ? document : { ...document, _rev: rev };
}
