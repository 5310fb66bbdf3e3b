import type { ValueObject } from '@themisdb/base';
import type { EntityMeta, WriteResponse } from '@themisdb/protocol';
import { formatTimestamp, type StoredRecord, type WriteResult } from '@themisdb/storage';
import type { ResultForRev } from '../session/session.ts';

/** Which documents the result of a write includes, besides the system attributes. */
export interface Returns {
  readonly new?: boolean | undefined;
  readonly old?: boolean | undefined;
}

/** The result of writing one entity; it has `_old_rev` if the entity existed before. */
export function writtenEntity(
  { before, after }: WriteResult,
  returns: Returns,
): ResultForRev<WriteResponse> {
  const old = before !== undefined && returns.old === true ? { old: before.document() } : {};
  const oldRev = before === undefined ? {} : { _old_rev: formatTimestamp(before.version) };
  const written = after!;
  const meta = metaOfRecord(written);
  return (rev) => {
    const shown = returns.new === true ? { new: atVersion(written.document(), rev) } : {};
    return { ...meta, _rev: rev, ...oldRev, ...shown, ...old };
  };
}

/** The result of a removal; `_rev` is the version that was removed. */
export function removedEntity({ before }: WriteResult, returns: Returns): WriteResponse {
  const record = before!;
  const meta = metaOfRecord(record);
  return returns.old === true ? { ...meta, old: record.document() } : meta;
}

const systemPaths = {
  _key: { steps: ['_key'] },
  _id: { steps: ['_id'] },
  _urn: { steps: ['_urn'] },
};

/** Reads the system attributes from the encoded record, without decoding the whole document. */
export function metaOfRecord(record: StoredRecord): EntityMeta {
  return {
    _key: record.read(systemPaths._key) as string,
    _id: record.read(systemPaths._id) as string,
    _rev: formatTimestamp(record.version),
    _urn: record.read(systemPaths._urn) as string,
  };
}

/** The document with `_rev` set to `rev`; until the commit, records have a provisional version. */
function atVersion(document: ValueObject, rev: string): ValueObject {
  return document['_rev'] === rev ? document : { ...document, _rev: rev };
}
