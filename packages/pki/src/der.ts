/** Writes DER (X.690), the encoding of certificates. Each function returns one complete element. */
export type Der = Uint8Array;

export function element(tag: number, ...content: readonly Uint8Array[]): Der {
  const body = Buffer.concat(content);
  if (body.length < 0x80) return Buffer.concat([Uint8Array.of(tag, body.length), body]);
  const hex = body.length.toString(16);
  const length = Buffer.from(hex.padStart(hex.length + (hex.length % 2), '0'), 'hex');
  return Buffer.concat([Uint8Array.of(tag, 0x80 | length.length), length, body]);
}

export function sequence(...items: readonly Der[]): Der {
  return element(0x30, ...items);
}

export function set(...items: readonly Der[]): Der {
  return element(0x31, ...items);
}

/** A context-specific tag, as used for choices and optional fields. */
export function tagged(number: number, ...content: readonly Uint8Array[]): Der {
  return element(0xa0 | number, ...content);
}

/** A non-negative integer from its big-endian bytes. */
export function integer(bytes: Uint8Array): Der {
  const start = bytes.findIndex((byte) => byte !== 0);
  const digits = start === -1 ? Uint8Array.of(0) : bytes.subarray(start);
  return element(0x02, digits[0]! >= 0x80 ? Uint8Array.of(0) : noBytes, digits);
}

export function boolean(value: boolean): Der {
  return element(0x01, Uint8Array.of(value ? 0xff : 0));
}

export function bytesOf(value: Uint8Array): Der {
  return element(0x04, value);
}

export function text(value: string): Der {
  return element(0x0c, Buffer.from(value));
}

/** A bit string. `unused` is the number of padding bits in the last byte. */
export function bits(value: Uint8Array, unused = 0): Der {
  return element(0x03, Uint8Array.of(unused), value);
}

/** An object identifier in dotted form. */
export function oid(dotted: string): Der {
  const [first, second, ...rest] = dotted.split('.').map(Number);
  const out = [first! * 40 + second!];
  for (const part of rest) {
    const digits = [part & 0x7f];
    for (let left = part >>> 7; left > 0; left >>>= 7) digits.unshift(0x80 | (left & 0x7f));
    out.push(...digits);
  }
  return element(0x06, Uint8Array.from(out));
}

/** RFC 5280 requires UTCTime (two-digit years) through 2049, and GeneralizedTime after that. */
export function time(ms: number): Der {
  const digits = new Date(ms).toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  return digits < '2050'
    ? element(0x17, Buffer.from(digits.slice(2)))
    : element(0x18, Buffer.from(digits));
}

const noBytes = new Uint8Array(0);
