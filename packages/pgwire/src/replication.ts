// The messages of logical replication, in both directions: the streaming protocol (PostgreSQL's manual, §55.4) and
// version 1 of `pgoutput` (§55.9). Values stay text.
import { ByteReader, ByteWriter, ShortBytes, utf8Decode, viewOf } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import { protocolViolation } from './framing.ts';

/** A log sequence number. */
export type Lsn = bigint;

export function formatLsn(lsn: Lsn): string {
  return `${(lsn >> 32n).toString(16)}/${(lsn & 0xffff_ffffn).toString(16)}`.toUpperCase();
}

/** @throws 22P02 */
export function parseLsn(text: string): Lsn {
  const [, high, low] = /^([\da-f]{1,8})\/([\da-f]{1,8})$/i.exec(text) ?? [];
  if (high === undefined)
    throw sqlError('22P02', `invalid input syntax for type pg_lsn: "${text}"`);
  return (BigInt(`0x${high}`) << 32n) | BigInt(`0x${low}`);
}

/** A value is undefined if it is unchanged and was left out, as a TOAST value is. */
export type Tuple = readonly (string | null | undefined)[];

export interface RelationMessage {
  readonly type: 'relation';
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  /** As `pg_class.relreplident`. */
  readonly identity: string;
  readonly columns: readonly {
    readonly isKey: boolean;
    readonly name: string;
    readonly typeOid: number;
    readonly typmod: number;
  }[];
}

export interface RowMessage {
  readonly type: 'insert' | 'update' | 'delete';
  readonly oid: number;
  /** The old row, or only its key unless `isFull` is set. An update that keeps its key needs neither. */
  readonly before?: Tuple | undefined;
  readonly isFull?: boolean;
  readonly after?: Tuple | undefined;
}

export type LogicalMessage =
  | {
      readonly type: 'begin';
      readonly commitLsn: Lsn;
      readonly timeMs: number;
      readonly xid: number;
    }
  | {
      readonly type: 'commit';
      readonly commitLsn: Lsn;
      readonly endLsn: Lsn;
      readonly timeMs: number;
    }
  | { readonly type: 'type'; readonly oid: number; readonly schema: string; readonly name: string }
  | {
      readonly type: 'truncate';
      readonly oids: readonly number[];
      readonly restartsIdentity?: true;
    }
  /** From `pg_logical_emit_message`. Unless it is transactional, it lies between transactions. */
  | {
      readonly type: 'message';
      readonly isTransactional: boolean;
      readonly prefix: string;
      readonly content: Uint8Array;
    }
  /** All transactions that have committed before `lsn` were sent. */
  | { readonly type: 'keepalive'; readonly lsn: Lsn; readonly wantsReply: boolean }
  | RelationMessage
  | RowMessage;

const restartIdentityFlag = 2;

/** The report of a subscriber. */
export interface StatusUpdate {
  readonly flushedLsn: Lsn;
  readonly wantsReply: boolean;
}

/** PostgreSQL counts time from the year 2000. */
const epochMs = 946_684_800_000;

class Writer extends ByteWriter {
  string(text: string): void {
    this.text(`${text}\0`);
  }

  time(ms: number): void {
    this.i64(Math.round(1000 * (ms - epochMs)));
  }

  tuple(letter: string, values: Tuple): void {
    this.text(letter);
    this.u16(values.length);
    for (const value of values) {
      this.text(value === null ? 'n' : value === undefined ? 'u' : 't');
      if (typeof value !== 'string') continue;
      this.u32(0);
      const start = this.length;
      this.text(value);
      this.view.setUint32(start - 4, this.length - start);
    }
  }
}

class Reader extends ByteReader {
  string(): string {
    const bytes: number[] = [];
    for (let byte; (byte = this.u8()) !== 0;) bytes.push(byte);
    return utf8Decode(Uint8Array.from(bytes));
  }

  lsn(): Lsn {
    return viewOf(this.raw(8)).getBigUint64(0);
  }

  time(): number {
    return epochMs + Number(BigInt.asIntN(64, this.lsn()) / 1000n);
  }

  list<Item>(read: () => Item, length: number = (this.u8() << 8) | this.u8()): Item[] {
    const items: Item[] = [];
    while (items.length < length) items.push(read());
    return items;
  }

  tuple(): Tuple {
    return this.list(() => {
      const kind = this.latin1(1);
      if (!'ntu'.includes(kind))
        throw protocolViolation(`unrecognized data representation type "${kind}"`);
      return kind === 't' ? utf8Decode(this.raw(this.u32())) : kind === 'n' ? null : undefined;
    });
  }
}

/** Returns the body of a CopyData message of the publisher. */
export function encodeLogical(message: LogicalMessage, lsn: Lsn, nowMs: number): Uint8Array {
  const out = new Writer();
  out.text(message.type === 'keepalive' ? 'k' : 'w');
  if (message.type !== 'keepalive') out.u64(lsn);
  out.u64(lsn);
  out.time(nowMs);
  if (message.type === 'keepalive') out.u8(Number(message.wantsReply));
  else writeData(out, message, lsn);
  return out.subarray();
}

function writeData(
  out: Writer,
  message: Exclude<LogicalMessage, { type: 'keepalive' }>,
  lsn: Lsn,
): void {
  out.text(message.type === 'type' ? 'Y' : message.type[0]!.toUpperCase());
  switch (message.type) {
    case 'begin':
      out.u64(message.commitLsn);
      out.time(message.timeMs);
      return out.u32(message.xid);
    case 'commit':
      out.u8(0);
      out.u64(message.commitLsn);
      out.u64(message.endLsn);
      return out.time(message.timeMs);
    case 'message':
      out.u8(Number(message.isTransactional));
      out.u64(lsn);
      out.string(message.prefix);
      out.u32(message.content.length);
      return out.raw(message.content);
    case 'truncate':
      out.u32(message.oids.length);
      out.u8(message.restartsIdentity ? restartIdentityFlag : 0);
      return message.oids.forEach((oid) => out.u32(oid));
    case 'type':
    case 'relation':
      out.u32(message.oid);
      out.string(message.schema);
      out.string(message.name);
      if (message.type === 'type') return;
      out.text(message.identity);
      out.u16(message.columns.length);
      return message.columns.forEach(({ isKey, name, typeOid, typmod }) => {
        out.u8(Number(isKey));
        out.string(name);
        out.u32(typeOid);
        out.u32(typmod);
      });
    default:
      out.u32(message.oid);
      if (message.before !== undefined)
        out.tuple(message.isFull === true ? 'O' : 'K', message.before);
      if (message.after !== undefined) out.tuple('N', message.after);
  }
}

function decoded<Result>(body: Uint8Array, read: (from: Reader) => Result): Result {
  try {
    return read(new Reader(body));
  } catch (error) {
    throw error instanceof ShortBytes || error instanceof TypeError
      ? protocolViolation('invalid message format')
      : error;
  }
}

/** Reverses `encodeLogical`. Returns undefined for a message that does not concern rows. @throws 08P01 */
export function decodeLogical(body: Uint8Array): LogicalMessage | undefined {
  return decoded(body, (from) => {
    if (from.latin1(1) === 'k')
      return { type: 'keepalive', lsn: from.lsn(), wantsReply: from.raw(9)[8] !== 0 };
    from.raw(24);
    return readData(from, from.latin1(1));
  });
}

function readData(from: Reader, letter: string): LogicalMessage | undefined {
  switch (letter) {
    case 'B':
      return { type: 'begin', commitLsn: from.lsn(), timeMs: from.time(), xid: from.u32() };
    case 'C':
      from.u8();
      return { type: 'commit', commitLsn: from.lsn(), endLsn: from.lsn(), timeMs: from.time() };
    case 'M': {
      const isTransactional = from.u8() === 1;
      from.lsn();
      return {
        type: 'message',
        isTransactional,
        prefix: from.string(),
        content: from.raw(from.u32()),
      };
    }
    case 'T': {
      const count = from.u32();
      const flags =
        (from.u8() & restartIdentityFlag) === 0 ? {} : ({ restartsIdentity: true } as const);
      return { type: 'truncate', oids: from.list(() => from.u32(), count), ...flags };
    }
    case 'R':
      return {
        type: 'relation',
        oid: from.u32(),
        schema: from.string(),
        name: from.string(),
        identity: from.latin1(1),
        columns: from.list(() => ({
          isKey: (from.u8() & 1) === 1,
          name: from.string(),
          typeOid: from.u32(),
          typmod: from.u32() | 0,
        })),
      };
    case 'I':
    case 'U':
    case 'D': {
      const [oid, kind, first] = [from.u32(), from.latin1(1), from.tuple()];
      if (letter === 'D') return { type: 'delete', oid, before: first, isFull: kind === 'O' };
      const type = letter === 'I' ? 'insert' : 'update';
      if (kind === 'N') return { type, oid, after: first };
      from.u8();
      return { type, oid, before: first, isFull: kind === 'O', after: from.tuple() };
    }
    default:
      if ('YO'.includes(letter)) return undefined;
      throw protocolViolation(`invalid logical replication message type "${letter}"`);
  }
}

export function encodeStatusUpdate(
  { flushedLsn, wantsReply }: StatusUpdate,
  nowMs: number,
): Uint8Array {
  const out = new Writer(40);
  out.text('r');
  // The positions up to which changes are written, flushed and applied.
  for (let i = 0; i < 3; i++) out.u64(flushedLsn);
  out.time(nowMs);
  out.u8(Number(wantsReply));
  return out.subarray();
}

/** Returns undefined for another message of a subscriber. @throws 08P01 */
export function decodeStatusUpdate(body: Uint8Array): StatusUpdate | undefined {
  return decoded(body, (from) => {
    if (from.latin1(1) !== 'r') return undefined;
    from.lsn();
    return { flushedLsn: from.lsn(), wantsReply: from.raw(17)[16] !== 0 };
  });
}
