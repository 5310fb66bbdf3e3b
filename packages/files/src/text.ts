import { ask, refuse, type InputFile } from './options.ts';

const byteOrderMarks = {
  'utf-8': [0xef, 0xbb, 0xbf],
  'utf-16le': [0xff, 0xfe],
  'utf-16be': [0xfe, 0xff],
};

/** The first bytes of a ZIP archive, which an `.xlsx` file is, and of an `.xls` file. */
const workbookSignatures = [
  [0x50, 0x4b, 3, 4],
  [0xd0, 0xcf, 0x11, 0xe0],
];

const startsWith = (bytes: Uint8Array, start: readonly number[]): boolean =>
  start.every((byte, i) => bytes[i] === byte);

export const lineEnds: RegExp = /\r\n?|\n/g;

export function countLines(text: string): number {
  if (text.includes('\r')) return text.match(lineEnds)!.length;
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++;
  return count;
}

/**
 * Decodes a file in the encoding that its byte order mark names, or else in the given one. No piece ends between
 * the two characters of a CRLF.
 *
 * @throws BAD_UTF8 at the first byte that is not valid in that encoding.
 */
export async function* textOf(file: InputFile, given = 'utf-8'): AsyncIterable<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let [line, held] = [1, ''];
  const decode = (bytes?: Uint8Array): string => {
    try {
      // Node.js 20 reads Windows-1252 as Latin-1, without the euro sign, unless it streams.
      return held + decoder!.decode(bytes, { stream: bytes !== undefined });
    } catch {
      const { encoding } = decoder!;
      const damaged = new TextDecoder(encoding).decode(bytes, { stream: true });
      const before = damaged.replace(/^\uFFFD+/, '').split('\uFFFD', 1)[0]!;
      throw notEncoded(
        `line ${line + countLines(held + before)} of ${file.name} is not ${encoding} text`,
      );
    }
  };
  for await (const bytes of file.bytes()) {
    const isFirst = decoder === undefined;
    decoder ??= decoderFor(file.name, bytes, given);
    const text = decode(bytes);
    if (isFirst && text.slice(0, 4).includes('\0'))
      throw notEncoded(
        `${file.name} begins with zero bytes, so it is not ${decoder.encoding} text`,
      );
    held = text.endsWith('\r') ? '\r' : '';
    const piece = text.slice(0, text.length - held.length);
    line += countLines(piece);
    yield piece;
  }
  if (decoder !== undefined) yield decode();
}

function decoderFor(
  name: string,
  start: Uint8Array,
  given: string,
): InstanceType<typeof TextDecoder> {
  if (workbookSignatures.some((signature) => startsWith(start, signature)))
    throw refuse(
      `${name} is a workbook or an archive, not text; name a workbook .xlsx or give --format xlsx, and unpack an archive first`,
    );
  const marked = Object.entries(byteOrderMarks).find(([, mark]) => startsWith(start, mark));
  try {
    return new TextDecoder(marked?.[0] ?? given, { fatal: true });
  } catch {
    throw ask(
      'encoding',
      `the encoding ${given} is not known`,
      '--encoding takes utf-8, windows-1252, utf-16le, shift_jis, gb18030, koi8-r and others',
    );
  }
}

function notEncoded(reason: string): Error {
  return ask(
    'encoding',
    reason,
    'name its encoding: --encoding windows-1252 for most spreadsheets on Windows, or --encoding utf-16le for their "Unicode text"',
    'BAD_UTF8',
  );
}
