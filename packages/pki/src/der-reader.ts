// Reads the few fields that `node:crypto` does not expose. docs/dependencies.md says why no library does this.

/** One element of DER (X.690). */
export interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
  /** The element with its tag and length. */
  readonly whole: Buffer;
}

/** Thrown for bytes that are not valid DER or do not have the expected structure. */
export class MalformedDer extends Error {}

/** Splits bytes into elements. Rejects non-minimal lengths, indefinite lengths and trailing bytes. */
function readElements(bytes: Buffer): DerElement[] {
  const out: DerElement[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at]!;
    if ((tag & 0x1f) === 0x1f) throw new MalformedDer('a tag has several bytes');
    const { start, length } = readLength(bytes, at + 1);
    const end = start + length;
    if (end > bytes.length) throw new MalformedDer('an element is truncated');
    out.push({ tag, content: bytes.subarray(start, end), whole: bytes.subarray(at, end) });
    at = end;
  }
  return out;
}

function readLength(bytes: Buffer, at: number): { start: number; length: number } {
  const first = bytes[at] ?? 0x80;
  if (first < 0x80) return { start: at + 1, length: first };
  const digits = first & 0x7f;
  const start = at + 1 + digits;
  if (digits === 0 || digits > 4 || start > bytes.length) {
    throw new MalformedDer('a length is missing');
  }
  const length = bytes.readUIntBE(at + 1, digits);
  if (length < 0x80 || bytes[at + 1] === 0) throw new MalformedDer('a length is padded');
  return { start, length };
}

/** Returns the content of `bytes`, which must be exactly one element with this tag. */
export function readContent(bytes: Buffer | undefined, tag: number): Buffer {
  const [first, ...others] = bytes === undefined ? [] : readElements(bytes);
  if (first?.tag === tag && others.length === 0) return first.content;
  throw new MalformedDer(`one element with the tag ${tag} was expected`);
}

export function readSequence(bytes: Buffer | undefined): DerElement[] {
  return readElements(readContent(bytes, 0x30));
}

/** Returns an object identifier in dotted form. */
export function readOid(bytes: Buffer | undefined): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of readContent(bytes, 0x06)) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    // The longest arcs in use are UUIDs.
    if (arc >> 128n > 0n) throw new MalformedDer('an object identifier is too large');
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  // The first number holds two arcs.
  const [pair = 0n, ...rest] = arcs;
  const first = pair < 80n ? pair / 40n : 2n;
  return [first, pair - 40n * first, ...rest].join('.');
}

/** Runs `read`, and returns undefined if it throws `MalformedDer`. */
export function unlessMalformed<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedDer) return undefined;
    throw error;
  }
}
