import { isUtf8 } from 'node:buffer';
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs';
import { createGunzip } from 'node:zlib';
import { themisError } from '@themisdb/protocol';
import { endOfLastLine, endOfLine } from './line-ends.ts';

/**
 * Presents a file as UTF-8 text, regardless of its encoding and compression.
 * Offsets count bytes of that text, which equal file offsets for a plain UTF-8 file.
 */
export class TextSource {
  readonly path: string;
  readonly sizeBytes: number;
  readonly #form: TextFileProperties;
  #readBytes = 0;

  constructor(path: string, form: TextFileProperties) {
    this.path = path;
    this.sizeBytes = mustBeFile(path);
    this.#form = form;
  }

  /**
   * Returns the fraction of the file before offset `bytes`, in [0, 1]. It is an estimate for converted
   * files.
   */
  fractionAt(bytes: number): number {
    if (this.sizeBytes === 0) return 1;
    const { isGzip, encoding } = this.#form;
    const done = isGzip || encoding !== 'utf-8' ? this.#readBytes : bytes;
    return Math.min(1, done / this.sizeBytes);
  }

  /** Reads the text from `startBytes` in pieces of up to roughly `pieceBytes`. */
  async *read(startBytes: number, pieceBytes: number = 1 << 20): AsyncIterableIterator<Buffer> {
    const { isGzip, encoding, bomBytes } = this.#form;
    const canSeek = !isGzip && encoding === 'utf-8';
    const start = canSeek ? startBytes + bomBytes : 0;
    let skip = canSeek ? 0 : startBytes;
    this.#readBytes = start;
    for await (const piece of this.#decoded(start, Math.min(pieceBytes, 1 << 20))) {
      const rest = piece.subarray(Math.min(skip, piece.length));
      skip -= piece.length - rest.length;
      if (rest.length > 0) yield rest;
    }
  }

  async *#decoded(start: number, pieceBytes: number): AsyncIterableIterator<Buffer> {
    const { isGzip, encoding, bomBytes } = this.#form;
    const file = createReadStream(this.path, { start, highWaterMark: pieceBytes });
    file.on('data', (piece) => (this.#readBytes += piece.length));
    const bytes = (isGzip ? file.pipe(createGunzip()) : file) as AsyncIterable<Buffer>;
    if (encoding === 'utf-8') {
      let bom = isGzip ? bomBytes : 0;
      for await (const piece of bytes) {
        yield piece.subarray(bom);
        bom = 0;
      }
      return;
    }
    const decoder = new TextDecoder(encoding, { fatal: true });
    try {
      for await (const piece of bytes) yield Buffer.from(decoder.decode(piece, { stream: true }));
      yield Buffer.from(decoder.decode());
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      throw themisError('BAD_UTF8', {
        message: `${this.path} is not ${encoding} text throughout; give another --encoding`,
        cause: error,
      });
    }
  }
}

/** The file's compression and encoding. */
export interface TextFileProperties {
  readonly isGzip: boolean;
  /** A label of the WHATWG Encoding Standard. */
  readonly encoding: string;
  readonly bomBytes: number;
}

const headBytes = 8 * 1024 * 1024;

/**
 * Opens a file in the given encoding, or detects the encoding from its first bytes. @throws
 * FILE_NOT_FOUND, BAD_UTF8
 */
export async function openText(path: string, given?: string): Promise<TextSource> {
  mustBeFile(path);
  const start = readHead(path);
  const isGzip = start[0] === 0x1f && start[1] === 0x8b;
  const head = isGzip ? await gunzipHead(path) : start;
  const { encoding, bomBytes } = given === undefined ? detect(path, head) : named(given, head);
  return new TextSource(path, { isGzip, encoding, bomBytes });
}

function readHead(path: string): Buffer {
  const file = openSync(path, 'r');
  try {
    const head = Buffer.allocUnsafe(Math.min(headBytes, Math.max(1, statSync(path).size)));
    return head.subarray(0, readSync(file, head, 0, head.length, 0));
  } finally {
    closeSync(file);
  }
}

async function gunzipHead(path: string): Promise<Buffer> {
  const file = createReadStream(path);
  for await (const piece of file.pipe(createGunzip())) {
    file.destroy();
    return piece as Buffer;
  }
  return Buffer.alloc(0);
}

function detect(path: string, head: Buffer): Pick<TextFileProperties, 'encoding' | 'bomBytes'> {
  if (hasUtf8Mark(head)) return { encoding: 'utf-8', bomBytes: 3 };
  const wide = utf16Of(head);
  if (wide !== undefined) return { encoding: wide, bomBytes: 0 };
  const line = firstNonUtf8Line(head);
  if (line === undefined) return { encoding: 'utf-8', bomBytes: 0 };
  throw themisError('BAD_UTF8', {
    message: `line ${line} of ${path} is not UTF-8 text, and nothing was imported. Name the encoding of the file: --encoding windows-1252 for most spreadsheets on Windows; --encoding utf-8 loads the other lines`,
    details: { line },
  });
}

function named(label: string, head: Buffer): Pick<TextFileProperties, 'encoding' | 'bomBytes'> {
  try {
    const { encoding } = new TextDecoder(label);
    return { encoding, bomBytes: encoding === 'utf-8' && hasUtf8Mark(head) ? 3 : 0 };
  } catch {
    throw themisError('INVALID_FIELD', {
      message: `--encoding ${label} is not known; examples: utf-8, windows-1252, utf-16le, shift_jis, gb18030, koi8-r`,
    });
  }
}

function hasUtf8Mark(head: Buffer): boolean {
  return head[0] === 0xef && head[1] === 0xbb && head[2] === 0xbf;
}

/** Detects UTF-16 by its byte order mark, or by the zero in every other byte of Latin text. */
function utf16Of(head: Buffer): 'utf-16le' | 'utf-16be' | undefined {
  if (head[0] === 0xff && head[1] === 0xfe) return 'utf-16le';
  if (head[0] === 0xfe && head[1] === 0xff) return 'utf-16be';
  const zeros = [0, 0];
  const sample = head.subarray(0, 4096);
  for (let i = 0; i < sample.length; i++) if (sample[i] === 0) zeros[i % 2]!++;
  const most = sample.length / 5;
  if (zeros[1]! > most && zeros[0]! < most / 10) return 'utf-16le';
  return zeros[0]! > most && zeros[1]! < most / 10 ? 'utf-16be' : undefined;
}

/**
 * Decides whether the file is in an encoding other than UTF-8, and if so, returns the number of its first
 * invalid line. This is assumed if invalid lines are frequent and no line contains a valid non-ASCII
 * character. A UTF-8 file with a few damaged lines is accepted, and those lines are rejected individually
 * later.
 */
function firstNonUtf8Line(head: Buffer): number | undefined {
  if (isUtf8(head.subarray(0, endOfLastLine(head) || head.length))) return undefined;
  let first: number | undefined;
  let foreign = 0;
  let line = 0;
  for (let start = 0; start < head.length;) {
    const bytes = head.subarray(start, endOfLine(head, start));
    start += bytes.length;
    const isTorn = start === headBytes;
    line++;
    if (isTorn || !bytes.some((byte) => byte > 127)) continue;
    if (isUtf8(bytes)) return undefined;
    first ??= line;
    foreign++;
  }
  return foreign * 1000 > line ? first : undefined;
}

/** Returns the file's size in bytes. @throws FILE_NOT_FOUND */
export function mustBeFile(path: string): number {
  try {
    const facts = statSync(path);
    if (facts.isFile()) return facts.size;
  } catch (error) {
    throw themisError('FILE_NOT_FOUND', { message: `there is no file ${path}`, cause: error });
  }
  throw themisError('FILE_NOT_FOUND', { message: `${path} is not a file` });
}
