import { ByteWriter, utf8Write, type Value, type Steps } from '@themisdb/base';
import {
  mustFitRow,
  types,
  type SqlContext,
  type SqlErrorFields,
  type SqlType,
} from '@themisdb/sql';
import { tryWriteText } from './common-values.ts';
import { isBinary, type CancelKey, type Formats } from './frontend.ts';

export interface ResultColumn {
  readonly name: string;
  readonly type: SqlType;
  readonly typmod: number;
  readonly tableOid: number;
  readonly columnNumber: number;
}

const emptyMessages = {
  ParseComplete: '1',
  BindComplete: '2',
  CloseComplete: '3',
  NoData: 'n',
  EmptyQueryResponse: 'I',
  PortalSuspended: 's',
  CopyDone: 'c',
};
const authenticationCodes = { ok: 0, password: 3, sasl: 10, saslContinue: 11, saslFinal: 12 };
const errorFields = {
  sqlstate: 'C',
  message: 'M',
  detail: 'D',
  hint: 'H',
  position: 'P',
  context: 'W',
  schema: 's',
  table: 't',
  column: 'c',
  constraint: 'n',
  dataType: 'd',
  routine: 'R',
};

/**
 * Responses share a buffer, in which nothing is overwritten, because the socket may still be sending them. Allocating one
 * takes microseconds, so each has room for several responses like the last.
 */
const bufferBytes = { min: 4_096, max: 32_768 };
const responsesPerBuffer = 16;
const longRowBytes = 2 ** 20;

/** Collects the server's messages, so that a response takes one write. */
export class MessageWriter {
  #out = new ByteWriter(bufferBytes.min);
  /** The end of the last complete message. A message whose encoding has failed is dropped. */
  #completed = 0;
  /** The end of the messages that have been taken. */
  #taken = 0;

  get length(): number {
    return this.#completed - this.#taken;
  }

  /** Removes and returns the messages so far. */
  take(): Uint8Array {
    const { bytes } = this.#out;
    const messages = bytes.subarray(this.#taken, this.#completed);
    if (this.#completed > 0.75 * bytes.length || bytes.length > bufferBytes.max) {
      const wanted = Math.max(bufferBytes.min, responsesPerBuffer * messages.length);
      this.#out = new ByteWriter(Math.min(bufferBytes.max, wanted));
      this.#completed = 0;
    }
    this.#taken = this.#completed;
    return messages;
  }

  empty(name: keyof typeof emptyMessages): void {
    this.#begin(emptyMessages[name]);
    this.#end();
  }

  authentication(step: keyof typeof authenticationCodes, data = ''): void {
    this.#begin('R');
    this.#int32(authenticationCodes[step]);
    this.#text(data);
    this.#end();
  }

  /** Tells a newer client that the protocol is 3.0, and which of its protocol options are unknown. */
  negotiateProtocolVersion(unknownOptions: readonly string[]): void {
    this.#begin('v');
    this.#int32(3 << 16);
    this.#int32(unknownOptions.length);
    for (const option of unknownOptions) this.#string(option);
    this.#end();
  }

  parameterStatus(name: string, value: string): void {
    this.#begin('S');
    this.#string(name);
    this.#string(value);
    this.#end();
  }

  notification(processId: number, channel: string, payload: string): void {
    this.#begin('A');
    this.#int32(processId);
    this.#string(channel);
    this.#string(payload);
    this.#end();
  }

  backendKeyData({ processId, secret }: CancelKey): void {
    this.#begin('K');
    this.#int32(processId);
    this.#int32(secret);
    this.#end();
  }

  /** @param status Idle, in a transaction block, or in a failed one. */
  readyForQuery(status: 'I' | 'T' | 'E'): void {
    this.#begin('Z');
    this.#text(status);
    this.#end();
  }

  parameterDescription(types: readonly SqlType[]): void {
    this.#begin('t');
    this.#int16(types.length);
    for (const { oid } of types) this.#int32(oid);
    this.#end();
  }

  rowDescription(columns: readonly ResultColumn[], formats: Formats): void {
    this.#begin('T');
    this.#int16(columns.length);
    for (let i = 0; i < columns.length; i++) {
      const { name, type, typmod, tableOid, columnNumber } = columns[i]!;
      this.#string(name);
      this.#int32(tableOid);
      this.#int16(columnNumber);
      this.#int32(type.oid);
      this.#int16(type.length);
      this.#int32(typmod);
      this.#int16(isBinary(formats, i) ? 1 : 0);
    }
    this.#end();
  }

  /** Writes a row. If it turns out to be long, returns the steps that complete it, one for each column. */
  dataRow(
    row: readonly Value[],
    columns: readonly ResultColumn[],
    formats: Formats,
    context: SqlContext,
  ): Steps<void> | undefined {
    const out = this.#out;
    this.#begin('D');
    this.#int16(columns.length);
    for (let i = 0; i < columns.length; i++) {
      if (out.length - this.#completed > longRowBytes)
        return this.#restOfRow(out.slice(this.#completed), i, row, columns, formats, context);
      this.#field(row[i] ?? null, columns[i]!.type, isBinary(formats, i), context);
    }
    this.#end();
    return undefined;
  }

  /** Other messages may be written between the steps, so the row is completed elsewhere. */
  *#restOfRow(
    beginning: Uint8Array,
    from: number,
    ...[row, columns, formats, context]: Parameters<MessageWriter['dataRow']>
  ): Steps<void> {
    const pieces = [beginning];
    let length = beginning.length;
    for (let i = from; i < columns.length; i++) {
      yield;
      const own = new MessageWriter();
      own.#field(row[i] ?? null, columns[i]!.type, isBinary(formats, i), context);
      pieces.push(own.#out.slice());
      mustFitRow((length += own.#out.length));
    }
    yield;
    this.#out.length = this.#completed;
    this.#out.reserve(length);
    for (const piece of pieces) this.#out.raw(piece);
    this.#end();
  }

  #field(value: Value, type: SqlType, asBinary: boolean, context: SqlContext): void {
    const out = this.#out;
    this.#int32(-1);
    if (value === null) return;
    const start = out.length;
    if (asBinary && !isCharacterType(type)) out.raw(type.send(value));
    else if (!tryWriteText(out, value, type, context)) {
      const text = type.output(value, context);
      mustFitRow(text.length);
      this.#text(text);
    }
    out.view.setInt32(start - 4, out.length - start);
  }

  /** Starts a COPY in the text or CSV format. */
  copyResponse(direction: 'in' | 'out' | 'both', columns: number, isBinary: boolean): void {
    this.#begin({ in: 'G', out: 'H', both: 'W' }[direction]);
    this.#out.u8(Number(isBinary));
    this.#int16(columns);
    for (let i = 0; i < columns; i++) this.#int16(Number(isBinary));
    this.#end();
  }

  copyData(row: string | Uint8Array): void {
    this.#begin('d');
    if (typeof row === 'string') this.#text(row);
    else this.#out.raw(row);
    this.#end();
  }

  commandComplete(tag: string): void {
    this.#begin('C');
    this.#string(tag);
    this.#end();
  }

  /** An ErrorResponse for the severities ERROR and FATAL, and otherwise a NoticeResponse. */
  report(severity: string, fields: SqlErrorFields): void {
    this.#begin(severity === 'ERROR' || severity === 'FATAL' ? 'E' : 'N');
    this.#string(`S${severity}`);
    this.#string(`V${severity}`);
    for (const [name, letter] of Object.entries(errorFields)) {
      const value = fields[name as keyof typeof errorFields];
      if (value !== undefined) this.#string(`${letter}${value}`);
    }
    this.#out.u8(0);
    this.#end();
  }

  #begin(letter: string): void {
    this.#out.length = this.#completed;
    this.#out.u8(letter.charCodeAt(0));
    this.#int32(0);
  }

  #end(): void {
    const out = this.#out;
    out.view.setInt32(this.#completed + 1, out.length - this.#completed - 1);
    this.#completed = out.length;
  }

  #int16(value: number): void {
    this.#out.reserve(2);
    this.#out.view.setInt16((this.#out.length += 2) - 2, value);
  }

  #int32(value: number): void {
    this.#out.reserve(4);
    this.#out.view.setInt32((this.#out.length += 4) - 4, value);
  }

  /** Documents can contain the character 0, which would end the field. */
  #string(text: string): void {
    this.#text(text.includes('\0') ? text.replaceAll('\0', '\ufffd') : text);
    this.#out.u8(0);
  }

  #text(text: string): void {
    const out = this.#out;
    out.reserve(3 * text.length);
    const { bytes, length } = out;
    let i = 0;
    if (text.length <= 48)
      for (; i < text.length && text.charCodeAt(i) < 0x80; i++)
        bytes[length + i] = text.charCodeAt(i);
    out.length += i === text.length ? i : utf8Write(text, bytes, length);
  }
}

/** The binary form of these types is their text, which can be written without an array of its own. */
function isCharacterType({ oid }: SqlType): boolean {
  return oid === types.text.oid || oid === types.varchar.oid || oid === types.bpchar.oid;
}
