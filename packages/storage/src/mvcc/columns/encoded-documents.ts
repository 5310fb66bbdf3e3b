import { Encoded, Values, type Codec, type Vector } from '@themisdb/columnar';
import type { CollectionInfo } from '@themisdb/catalog';
import type { StoredRecord } from '../../contract/transaction.ts';
import { envelopeBytes } from '../../format/envelope.ts';
import { recordKeyBytes } from '../../format/keys.ts';
import { CommittedRecord, StagedRecord } from '../../format/record.ts';

const codecs = new WeakMap<CollectionInfo, Codec>();

function codecOf(collection: CollectionInfo): Codec {
  if (!codecs.has(collection))
    codecs.set(collection, {
      isText: false,
      decode: (bytes, start, end) =>
        new CommittedRecord(
          collection,
          bytes,
          bytes,
          start,
          start + recordKeyBytes,
          end,
        ).document(),
      encode: () => undefined,
    });
  return codecs.get(collection)!;
}

/**
 * Returns the documents of some records. Committed records of one collection are only copied, and decoded when they are read.
 * `encodeVectors` does not store the codec of such a column vector, so its reader has to supply that again.
 */
export function documentVector(records: readonly StoredRecord[]): Vector {
  const [first] = records;
  const collection = first instanceof CommittedRecord ? first.collection : undefined;
  const isCopied = (each: StoredRecord): each is CommittedRecord =>
    each instanceof CommittedRecord &&
    !(each instanceof StagedRecord) &&
    each.collection === collection;
  if (collection === undefined || !records.every(isCopied))
    return new Values(records.map((each) => each.document()));
  const data = new Uint8Array(
    records.reduce((sum, { byteLength }) => sum + recordKeyBytes + envelopeBytes + byteLength, 0),
  );
  const bounds = new Int32Array(2 * records.length);
  let end = 0;
  for (const [i, { recordKey, envelope }] of records.entries()) {
    bounds[2 * i] = end;
    data.set(recordKey, end);
    data.set(envelope, end + recordKeyBytes);
    end += recordKeyBytes + envelope.length;
    bounds[2 * i + 1] = end;
  }
  return new Encoded(data, bounds, codecOf(collection));
}
