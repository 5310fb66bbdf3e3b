import { ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  makeMessage,
  type Entry,
  type Message,
  type MessageType,
  type Snapshot,
} from '@themisdb/raft';
import { decodeConfState, encodeConfState } from './conf-state.ts';
import type { RaftBatch } from './contract.ts';

/**
 * The wire encoding of Raft messages, format 2. A batch is `[format u8][shard][from][to][incarnation]
 * [to incarnation][count]`, then the messages; every integer is a varint. A message is
 *
 *     [type][term][log term][index][commit][vote][reject hint][flags u8]
 *     [context, optional][entry count][entries][snapshot, if flagged]
 *
 * An entry is `[term][index][type + 1, 0 = absent][data, optional]`, a snapshot `[index][term]
 * [configuration][data, optional]`. `responses` are local to a replica and are never sent.
 * Format 1, which had no replica ids, is rejected.
 */
const format = 2;
const flag = { reject: 1, snapshot: 2 } as const;

/** Encodes a batch for the wire. */
export function encodeBatch(batch: RaftBatch): Uint8Array {
  const { messages } = batch;
  const out = new ByteWriter(sizeHint(messages));
  out.u8(format);
  for (const value of [batch.shard, batch.from, batch.to, batch.incarnation, batch.toIncarnation])
    out.varint(value);
  out.varint(messages.length);
  for (const message of messages) writeMessage(out, message);
  return out.subarray();
}

/**
 * Decodes a batch. Entry data are views into `bytes`, not copies. @throws PROTOCOL_ERROR if the batch is
 * malformed.
 */
export function decodeBatch(bytes: Uint8Array): RaftBatch {
  try {
    const reader = new ByteReader(bytes);
    if (reader.u8() !== format) throw malformed('of an unknown format');
    const [shard, from, to] = [reader.varint(), reader.varint(), reader.varint()];
    const [incarnation, toIncarnation] = [reader.varint(), reader.varint()];
    const messages = Array.from({ length: checkedCount(reader.varint(), bytes) }, () =>
      readMessage(reader, from, to),
    );
    if (!reader.isAtEnd) throw malformed('longer than it says');
    return { shard, from, to, incarnation, toIncarnation, messages };
  } catch (error) {
    if (error instanceof ShortBytes) throw malformed('cut short');
    throw error;
  }
}

function sizeHint(messages: readonly Message[]): number {
  let bytes = 16;
  for (const { entries } of messages) {
    bytes += 64;
    for (const { data } of entries) bytes += 16 + (data?.length ?? 0);
  }
  return bytes;
}

function writeMessage(out: ByteWriter, m: Message): void {
  const { snapshot, entries } = m;
  out.u8(m.type);
  for (const value of [m.term, m.logTerm, m.index, m.commit, m.vote, m.rejectHint])
    out.varint(value);
  out.u8((m.reject ? flag.reject : 0) | (snapshot === undefined ? 0 : flag.snapshot));
  out.optional(m.context);
  out.varint(entries.length);
  for (const { term, index, type, data } of entries) {
    out.varint(term);
    out.varint(index);
    out.varint(type === undefined ? 0 : type + 1);
    out.optional(data);
  }
  if (snapshot !== undefined) writeSnapshot(out, snapshot);
}

function readMessage(reader: ByteReader, from: number, to: number): Message {
  const type = reader.u8() as MessageType;
  const [term, logTerm, index] = [varint(), varint(), varint()];
  const [commit, vote, rejectHint] = [varint(), varint(), varint()];
  const flags = reader.u8();
  const context = reader.optional();
  const entries: Entry[] = [];
  for (let left = varint(); left > 0; left--) entries.push(readEntry(reader));
  const snapshot = (flags & flag.snapshot) === 0 ? undefined : readSnapshot(reader);
  const reject = (flags & flag.reject) !== 0;
  const numbers = { from, to, term, logTerm, index, commit, vote, rejectHint };
  return makeMessage(type, { ...numbers, reject, context, entries, snapshot });

  function varint(): number {
    return reader.varint();
  }
}

function readEntry(reader: ByteReader): Entry {
  const [term, index, type] = [reader.varint(), reader.varint(), reader.varint()];
  if (type > 3) throw malformed('with an entry of unknown type');
  const data = reader.optional();
  return { term, index, type: type === 0 ? undefined : ((type - 1) as Entry['type']), data };
}

function writeSnapshot(out: ByteWriter, { metadata, data }: Snapshot): void {
  out.varint(metadata.index);
  out.varint(metadata.term);
  out.sized(encodeConfState(metadata.confState));
  out.optional(data);
}

function readSnapshot(reader: ByteReader): Snapshot {
  const [index, term] = [reader.varint(), reader.varint()];
  const confState = decodeConfState(reader.sized());
  return { metadata: { index, term, confState }, data: reader.optional() };
}

/** Each item takes at least one byte, so a larger count is corrupt and must not be allocated. */
function checkedCount(count: number, bytes: Uint8Array): number {
  if (count > bytes.length) throw malformed('cut short');
  return count;
}

function malformed(how: string): Error {
  return themisError('PROTOCOL_ERROR', { message: `a batch of Raft messages is ${how}` });
}
