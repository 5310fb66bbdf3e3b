import { ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  makeMessage,
  type Entry,
  type Message,
  type MessageType,
  type Snapshot,
} from '@themisdb/raft';
import { decodeConfState, encodeConfState } from '../contract/conf-state.ts';
import type { NodeHeartbeat, RaftBatch } from '../contract/contract.ts';

/**
 * The wire encoding of Raft messages, format 3. A frame is `[format u8][count][batches][1 and a node
 * heartbeat, or 0]`. A batch is `[shard][from][to][incarnation][to incarnation][quiesced u8][count]`, then
 * the messages; every integer is a varint. A message is
 *
 *     [type][term][log term][index][commit][vote][reject hint][flags u8]
 *     [context, optional][entry count][entries][snapshot, if flagged]
 *
 * An entry is `[term][index][type + 1, 0 = absent][data, optional]`, a snapshot `[index][term]
 * [configuration][data, optional]`. `responses` are local to a replica and are never sent.
 * Earlier formats are rejected.
 */
const format = 3;
const flag = { reject: 1, snapshot: 2 } as const;

/** What one node sends to another at once: the batches of any number of shards, then a node heartbeat. */
export interface RaftFrame {
  readonly batches: readonly RaftBatch[];
  readonly heartbeat?: NodeHeartbeat | undefined;
}

/** Encodes a frame for the wire. */
export function encodeFrame({ batches, heartbeat }: RaftFrame): Uint8Array {
  const out = new ByteWriter(batches.reduce((bytes, batch) => bytes + sizeHint(batch), 64));
  out.u8(format);
  out.varint(batches.length);
  for (const batch of batches) writeBatch(out, batch);
  out.u8(heartbeat === undefined ? 0 : 1);
  if (heartbeat !== undefined) writeHeartbeat(out, heartbeat);
  return out.subarray();
}

/**
 * Decodes a frame. Entry data are views into `bytes`, not copies.
 *
 * @throws PROTOCOL_ERROR if the frame is malformed.
 */
export function decodeFrame(bytes: Uint8Array): RaftFrame {
  try {
    const reader = new ByteReader(bytes);
    if (reader.u8() !== format) throw malformed('of an unknown format');
    const batches: RaftBatch[] = [];
    for (let left = reader.varint(); left > 0; left--) batches.push(readBatch(reader));
    const heartbeat = reader.u8() === 0 ? undefined : readHeartbeat(reader);
    if (!reader.isAtEnd) throw malformed('longer than it says');
    return { batches, heartbeat };
  } catch (error) {
    if (error instanceof ShortBytes) throw malformed('cut short');
    throw error;
  }
}

function sizeHint({ messages }: RaftBatch): number {
  let bytes = 32;
  for (const { entries } of messages) {
    bytes += 64;
    for (const { data } of entries) bytes += 16 + (data?.length ?? 0);
  }
  return bytes;
}

function writeBatch(out: ByteWriter, batch: RaftBatch): void {
  out.varint(batch.shard);
  out.varint(batch.from);
  out.varint(batch.to);
  out.varint(batch.incarnation);
  out.varint(batch.toIncarnation);
  out.u8(batch.isQuiesced ? 1 : 0);
  out.varint(batch.messages.length);
  for (const message of batch.messages) writeMessage(out, message);
}

function readBatch(reader: ByteReader): RaftBatch {
  const shard = reader.varint();
  const from = reader.varint();
  const to = reader.varint();
  const incarnation = reader.varint();
  const toIncarnation = reader.varint();
  const isQuiesced = reader.u8() !== 0;
  const messages: Message[] = [];
  for (let left = reader.varint(); left > 0; left--) messages.push(readMessage(reader, from, to));
  return { shard, from, to, incarnation, toIncarnation, isQuiesced, messages };
}

function writeHeartbeat(out: ByteWriter, heartbeat: NodeHeartbeat): void {
  const { process, sentMs, echo, hash, asksToWake, sharesGroup } = heartbeat;
  for (const value of [process, sentMs, echo.process, echo.sentMs, hash]) out.varint(value);
  for (const isSet of [asksToWake, sharesGroup]) out.u8(isSet ? 1 : 0);
}

function readHeartbeat(reader: ByteReader): NodeHeartbeat {
  return {
    process: reader.varint(),
    sentMs: reader.varint(),
    echo: { process: reader.varint(), sentMs: reader.varint() },
    hash: reader.varint(),
    asksToWake: reader.u8() !== 0,
    sharesGroup: reader.u8() !== 0,
  };
}

function writeMessage(out: ByteWriter, m: Message): void {
  const { snapshot, entries } = m;
  out.u8(m.type);
  out.varint(m.term);
  out.varint(m.logTerm);
  out.varint(m.index);
  out.varint(m.commit);
  out.varint(m.vote);
  out.varint(m.rejectHint);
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
  const term = reader.varint();
  const logTerm = reader.varint();
  const index = reader.varint();
  const commit = reader.varint();
  const vote = reader.varint();
  const rejectHint = reader.varint();
  const flags = reader.u8();
  const context = reader.optional();
  const entries: Entry[] = [];
  for (let left = reader.varint(); left > 0; left--) entries.push(readEntry(reader));
  const snapshot = (flags & flag.snapshot) === 0 ? undefined : readSnapshot(reader);
  const reject = (flags & flag.reject) !== 0;
  return makeMessage(type, {
    from,
    to,
    term,
    logTerm,
    index,
    commit,
    vote,
    rejectHint,
    reject,
    context,
    entries,
    snapshot,
  });
}

function readEntry(reader: ByteReader): Entry {
  const term = reader.varint();
  const index = reader.varint();
  const type = reader.varint();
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

function malformed(how: string): Error {
  return themisError('PROTOCOL_ERROR', { message: `a frame of Raft messages is ${how}` });
}
