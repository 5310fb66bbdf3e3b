import type { ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { EncodedRows, RowLoader, Store, Rows } from '@themisdb/storage';
import type {
  BatchPlan,
  CommittedBatch,
  LineError,
  RecordId,
  UnfinishedBatch,
} from './import-ledger.ts';

/** Consecutive lines, which are committed after all earlier lines. */
export interface ImportBatch {
  /** The first line after the previous batch. */
  readonly firstLine: number;
  readonly lastLine: number;
  readonly whole: ImportPart<Rows>;
  /** Set if an earlier request has begun the batch. */
  readonly unfinished: UnfinishedBatch | undefined;
  /** The memory that is charged for the documents. */
  readonly bytes: number;
  /** The size of the lines. */
  readonly inputBytes: number;
}

export interface Division {
  /** One part for each shard, or a single part if the rows cannot be divided. */
  readonly parts: readonly ImportPart[];
  /** The plan that must be committed to the ledger before the parts. */
  readonly plan?: BatchPlan | undefined;
}

/** The documents of one commit, with their line numbers, and the lines that failed before the write. */
export interface ImportPart<Documents = readonly ValueObject[]> {
  readonly lines: readonly number[];
  readonly documents: Documents;
  readonly refused: Refused;
  readonly record: RecordId;
}

export interface Refused {
  count: number;
  readonly errors: LineError[];
}

export function noneRefused(): Refused {
  return { count: 0, errors: [] };
}

/** Divides the resent lines of an unfinished batch as its plan prescribes. */
export function pendingParts(
  unfinished: UnfinishedBatch,
  { lines, documents, refused }: ImportPart,
): Division {
  const byPart = new Map([...unfinished.pending].map((part) => [part, [] as number[]]));
  lines.forEach((line, i) => byPart.get(unfinished.partOf(line))!.push(i));
  const parts = [...byPart].map(([part, positions], n) => ({
    lines: positions.map((i) => lines[i]!),
    documents: positions.map((i) => documents[i]!),
    refused: n === 0 ? refused : noneRefused(),
    record: { plan: unfinished.plan, part },
  }));
  return { parts };
}

function isEncoded(documents: Rows): documents is EncodedRows {
  return !Array.isArray(documents);
}

export function decoded(part: ImportPart<Rows>): ImportPart {
  const { documents } = part;
  return { ...part, documents: isEncoded(documents) ? documents.documents() : documents };
}

/**
 * Error messages may quote the input, so only their number is stored if it is encrypted or may be confined to a region.
 * A malformed line does not say whose data it is.
 */
export function asRecorded(
  { placement }: Store,
  { encryption, shardKey, namespace, home }: CollectionInfo,
  done: CommittedBatch,
): CommittedBatch {
  // The records of a collection that was co-located after its creation do not lie with its rows.
  const mayBeConfined =
    placement?.policies.some(
      ({ type, name, only }) =>
        only.length > 0 &&
        (type === 'namespace' ? name === namespace && home !== undefined : shardKey !== undefined),
    ) === true;
  return encryption !== undefined || mayBeConfined ? { ...done, errors: [] } : done;
}

export async function load(loader: RowLoader, parts: readonly ImportPart<Rows>[]): Promise<void> {
  try {
    for (const { documents, lines } of parts) {
      if (isEncoded(documents)) await loader.addRows(documents, lines);
      else for (const [i, document] of documents.entries()) await loader.add(document, lines[i]!);
    }
    await loader.finish();
  } finally {
    await loader.close();
  }
}
