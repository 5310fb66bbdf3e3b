import { getU64 } from './codec/integers.ts';
import { assert, ByteWriter, emptyBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { KvBulkWrite, KvOperation, KvWrite } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { envelopeBytes, writeEnvelope } from './envelope.ts';
import { rangeOf, type KeySpace } from './keys.ts';
import { versionOfChanges } from './change-codec.ts';

/**
 * A command is the encoded effect of one commit on the engine. Applying it needs no clock, catalog or
 * reads, so every replica and every replay reaches the same state.
 *
 * `[format u8 = 5][timestamp u64]`, then operations: a type byte, then
 * - 1 put: key, value; 2 delete: key; 3 delete range: gte, lt;
 * - 4 changes: value, put under the change key of its version and the command's log index;
 * - 5 delete prefix: prefix; 6 ingest: region, run file; 7 link: region, source region, header;
 * - 8 like 6, for a file that was damaged while it lay in a replica's log;
 * each byte string preceded by its length as varint.
 *
 * `log/entries.ts` splits large commands into log entries, and reserves formats 2 to 4 for that.
 */
const commandFormat = 5;
const type = {
  put: 1,
  delete: 2,
  deleteRange: 3,
  changes: 4,
  deletePrefix: 5,
  ingest: 6,
  link: 7,
  ingestDamaged: 8,
} as const;

const arenaBytes = 256 * 1024;
let arena: ByteWriter = new ByteWriter(0);

/**
 * Commands are built sequentially and are mostly small, so they share buffers: allocation costs more
 * than encoding. Bytes that were handed out are never overwritten.
 */
function arenaFor(bytes: number): ByteWriter {
  if (arena.length + bytes > arena.bytes.length)
    arena = new ByteWriter(Math.max(arenaBytes, bytes));
  return arena;
}

export type LoggedWrite = KvOperation | Exclude<KvBulkWrite, { type: 'share' }>;

export interface Command {
  readonly payload: Uint8Array;
  /** All operations except the change log entry, whose key depends on the log index. */
  readonly operations: readonly KvWrite[];
  readonly changes: Uint8Array | undefined;
  /** Whether followers act on the command, as they do on permissions, and so must learn of its commit at once. */
  readonly isUrgent: boolean;
}

/** The size of the header before the first operation. */
const commandHeaderBytes = 9;

/** Builds a command in two forms at once: its encoded bytes, and the equivalent engine operations. */
export class CommandWriter {
  /** See `Command.isUrgent`. */
  isUrgent = false;
  readonly #out: ByteWriter;
  readonly #start: number;
  /** The operations that `operationsOf` would decode. */
  readonly #operations: KvWrite[] = [];
  #changes: Uint8Array | undefined;

  /** `sizeHint` is the expected size in bytes. */
  constructor(timestamp: Timestamp, sizeHint: number) {
    this.#out = arenaFor(sizeHint + 64);
    this.#start = this.#out.length;
    this.#out.u8(commandFormat);
    this.#out.u64(timestamp);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#out.u8(type.put);
    this.#bytes(key);
    this.#bytes(value);
    this.#operations.push({ type: 'put', key, value });
  }

  /** Puts a record, wrapping `body` in an envelope. */
  putRecord(key: Uint8Array, body: Uint8Array, timestamp: Timestamp): void {
    const out = this.#out;
    out.u8(type.put);
    this.#bytes(key);
    out.varint(envelopeBytes + body.length);
    out.reserve(envelopeBytes + body.length);
    const at = out.length;
    out.bytes.set(body, at + envelopeBytes);
    writeEnvelope(out.bytes, at, timestamp);
    out.length = at + envelopeBytes + body.length;
    this.#operations.push({ type: 'put', key, value: out.subarray(at) });
  }

  delete(key: Uint8Array): void {
    this.#out.u8(type.delete);
    this.#bytes(key);
    this.#operations.push({ type: 'delete', key });
  }

  deleteRange(gte: Uint8Array, lt: Uint8Array): void {
    this.#out.u8(type.deleteRange);
    this.#bytes(gte);
    this.#bytes(lt);
    this.#operations.push({ type: 'deleteRange', gte, lt });
  }

  /** Deletes all keys that start with `prefix`. */
  deletePrefix(prefix: Uint8Array): void {
    this.#out.u8(type.deletePrefix);
    this.#bytes(prefix);
    this.#operations.push({ type: 'deleteRange', ...rangeOf(prefix) });
  }

  write(operation: LoggedWrite): void {
    if (operation.type === 'put') return this.put(operation.key, operation.value);
    if (operation.type === 'delete') return this.delete(operation.key);
    if (operation.type === 'deleteRange') return this.deleteRange(operation.gte, operation.lt);
    this.#out.u8(type[operation.type]);
    this.#bytes(operation.region);
    for (const bytes of operation.type === 'ingest'
      ? [operation.file]
      : [operation.from, operation.header ?? emptyBytes])
      this.#bytes(bytes);
    this.#operations.push(operation);
  }

  /** Adds the change log entry. May be called at most once. */
  changes(value: Uint8Array): void {
    assert(this.#changes === undefined, 'a command has one list of changes');
    this.#changes = value;
    this.#out.u8(type.changes);
    this.#bytes(value);
  }

  finish(): Command {
    const payload = this.#out.subarray(this.#start);
    assert(payload[0] === commandFormat, 'a command starts with its format');
    return {
      payload,
      operations: this.#operations,
      changes: this.#changes,
      isUrgent: this.isUrgent,
    };
  }

  #bytes(bytes: Uint8Array): void {
    this.#out.varint(bytes.length);
    this.#out.raw(bytes);
  }
}

export function timestampOfCommand(payload: Uint8Array): Timestamp {
  return getU64(payload, 1);
}

/** Locates the run file of a command that begins by ingesting one. It reads only the bytes before the file. */
export function ingestedFileOf(
  payload: Uint8Array,
): { readonly start: number; readonly end: number } | undefined {
  if (payload[0] !== commandFormat || payload[commandHeaderBytes] !== type.ingest) return undefined;
  return new CommandReader(payload).ingestedFile();
}

/** Changes such a command, so that every replica that applies it reports the damage of its file. */
export function markFileAsDamaged(payload: Uint8Array): void {
  payload[commandHeaderBytes] = type.ingestDamaged;
}

/** The engine operations of a command. They share `payload`. */
export function operationsOf(payload: Uint8Array, index: number, keys: KeySpace): LoggedWrite[] {
  if (payload[0] !== commandFormat)
    throw themisError('FORMAT_UNKNOWN', {
      message: `log record ${index} has command format ${payload[0]}; this version knows ${commandFormat}. A newer version wrote it: open the data with that one`,
    });
  const reader = new CommandReader(payload);
  const operations: LoggedWrite[] = [];
  while (reader.at < payload.length) operations.push(reader.operation(index, keys));
  assert(reader.at === payload.length, 'a command ends with its last operation');
  return operations;
}

/** Returns the operation that stores the changes of the command at a log index. */
export function putOfChanges(keys: KeySpace, index: number, changes: Uint8Array): KvOperation {
  return { type: 'put', key: keys.change(versionOfChanges(changes), index), value: changes };
}

class CommandReader {
  readonly #payload: Uint8Array;
  at: number = commandHeaderBytes;

  constructor(payload: Uint8Array) {
    this.#payload = payload;
  }

  operation(index: number, keys: KeySpace): LoggedWrite {
    const kind = this.#payload[this.at++];
    switch (kind) {
      case type.put:
        return { type: 'put', key: this.#bytes(), value: this.#bytes() };
      case type.delete:
        return { type: 'delete', key: this.#bytes() };
      case type.deleteRange:
        return { type: 'deleteRange', gte: this.#bytes(), lt: this.#bytes() };
      case type.deletePrefix:
        return { type: 'deleteRange', ...rangeOf(this.#bytes()) };
      case type.ingest:
        return { type: 'ingest', region: this.#bytes(), file: this.#bytes() };
      case type.ingestDamaged:
        return { type: 'ingest', region: this.#bytes(), file: this.#bytes(), isDamaged: true };
      case type.link:
        return { type: 'link', region: this.#bytes(), from: this.#bytes(), header: this.#bytes() };
      case type.changes:
        return putOfChanges(keys, index, this.#bytes());
      default:
        throw themisError('LOG_CORRUPT', {
          message: `log record ${index} holds an operation of unknown type ${kind}`,
        });
    }
  }

  ingestedFile(): { readonly start: number; readonly end: number } {
    this.at++;
    this.#bytes();
    const length = this.#varint();
    return { start: this.at, end: this.at + length };
  }

  #bytes(): Uint8Array {
    const length = this.#varint();
    const start = this.at;
    this.at += length;
    return this.#payload.subarray(start, this.at);
  }

  #varint(): number {
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      assert(shift <= 28, 'a varint holds a 32-bit number');
      const byte = this.#payload[this.at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
  }
}
