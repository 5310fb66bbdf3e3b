/** Decodes the messages of a client. Every function throws 08P01 for a malformed body, and 22021 for bad UTF-8. */
import { decodeText } from '@themisdb/sql';
import { int32At, protocolViolation } from './framing.ts';

class Fields {
  readonly #body: Uint8Array;
  #at = 0;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  uint16(): number {
    const at = this.#take(2);
    return (this.#body[at]! << 8) | this.#body[at + 1]!;
  }

  int32(): number {
    return int32At(this.#body, this.#take(4));
  }

  letter(): string {
    return String.fromCharCode(this.#body[this.#take(1)]!);
  }

  string(): string {
    const end = this.#body[this.#at] === 0 ? this.#at : this.#body.indexOf(0, this.#at);
    if (end < 0) throw protocolViolation('invalid string in message');
    const start = this.#take(end + 1 - this.#at);
    return start === end ? '' : decodeText(this.#body.subarray(start, end));
  }

  /** Bytes that follow their length. The length −1 means NULL. */
  sized(): Uint8Array | null {
    const length = this.int32();
    return length === -1 ? null : this.#body.subarray(this.#take(length), this.#at);
  }

  list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.uint16(); left > 0; left--) items.push(read());
    return items;
  }

  /** Checks that `message` has used the whole body. */
  end<T>(message: T): T {
    if (this.#at === this.#body.length) return message;
    throw protocolViolation('invalid message format');
  }

  #take(length: number): number {
    if (length < 0 || this.#at + length > this.#body.length)
      throw protocolViolation('insufficient data left in message');
    return (this.#at += length) - length;
  }
}

export interface StartupMessage {
  readonly type: 'startup';
  readonly major: number;
  readonly minor: number;
  readonly parameters: ReadonlyMap<string, string>;
}

export interface CancelKey {
  readonly processId: number;
  readonly secret: number;
}

export type StartupPacket =
  StartupMessage | { readonly type: 'tls' | 'gss' } | ({ readonly type: 'cancel' } & CancelKey);

/** Requests that are not a startup message have this major version. */
const requestMajor = 1234;

export function decodeStartup(body: Uint8Array): StartupPacket {
  const fields = new Fields(body);
  const [major, minor] = [fields.uint16(), fields.uint16()];
  if (major === requestMajor && minor === 5678)
    return fields.end({ type: 'cancel', processId: fields.int32(), secret: fields.int32() });
  if (major === requestMajor && (minor === 5679 || minor === 5680))
    return fields.end({ type: minor === 5679 ? 'tls' : 'gss' });
  const parameters = new Map<string, string>();
  if (major !== 3) return { type: 'startup', major, minor, parameters };
  for (let name = fields.string(); name !== ''; name = fields.string())
    parameters.set(name, fields.string());
  return fields.end({ type: 'startup', major, minor, parameters });
}

/** The settings in the startup parameter `options`, such as `-c search_path=app --timezone=UTC`. */
export function settingsInOptions(options: string): [name: string, value: string][] {
  const words = (options.match(/(?:\\[^]|\S)+/g) ?? []).map((word) =>
    word.replace(/\\([^])/g, '$1'),
  );
  const settings: [string, string][] = [];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const match = /^-[-c]([^=]+)=([^]*)$/.exec(word === '-c' ? word + (words.shift() ?? '') : word);
    if (match === null)
      throw protocolViolation(`invalid command-line argument for server process: ${word}`);
    settings.push([match[1]!.replaceAll('-', '_'), match[2]!]);
  }
  return settings;
}

/** Query and PasswordMessage. */
export function decodeString(body: Uint8Array): string {
  const fields = new Fields(body);
  return fields.end(fields.string());
}

export function decodeSaslInitialResponse(body: Uint8Array): {
  mechanism: string;
  response: string;
} {
  const fields = new Fields(body);
  return fields.end({
    mechanism: fields.string(),
    response: decodeText(fields.sized() ?? new Uint8Array(0)),
  });
}

/** The oid 0 leaves the type of a parameter open. */
export function decodeParse(body: Uint8Array): { name: string; text: string; typeOids: number[] } {
  const fields = new Fields(body);
  return fields.end({
    name: fields.string(),
    text: fields.string(),
    typeOids: fields.list(() => fields.int32() >>> 0),
  });
}

/** For each parameter or column, whether it is binary. A list of one applies to all, and an empty list means text. */
export type Formats = readonly boolean[];

export function isBinary(formats: Formats, index: number): boolean {
  return formats[formats.length === 1 ? 0 : index] === true;
}

export interface BindMessage {
  readonly portal: string;
  readonly statement: string;
  readonly parameterFormats: Formats;
  readonly parameters: readonly (Uint8Array | null)[];
  readonly resultFormats: Formats;
}

export function decodeBind(body: Uint8Array): BindMessage {
  const fields = new Fields(body);
  const format = (): boolean => {
    const code = fields.uint16();
    if (code > 1) throw protocolViolation(`unsupported format code: ${code}`);
    return code === 1;
  };
  return fields.end({
    portal: fields.string(),
    statement: fields.string(),
    parameterFormats: fields.list(format),
    parameters: fields.list(() => fields.sized()),
    resultFormats: fields.list(format),
  });
}

/** Describe and Close. */
export function decodeTarget(body: Uint8Array): { isPortal: boolean; name: string } {
  const fields = new Fields(body);
  const letter = fields.letter();
  if (letter !== 'P' && letter !== 'S')
    throw protocolViolation(`invalid message subtype ${letter.charCodeAt(0)}`);
  return fields.end({ isPortal: letter === 'P', name: fields.string() });
}

/** `rowsMax` is Infinity if the client wants all rows. */
export function decodeExecute(body: Uint8Array): { portal: string; rowsMax: number } {
  const fields = new Fields(body);
  const [portal, count] = [fields.string(), fields.int32()];
  return fields.end({ portal, rowsMax: count > 0 ? count : Infinity });
}
