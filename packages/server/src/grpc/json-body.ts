import { themisError } from '@themisdb/protocol';

type Field = string | boolean | Uint8Array | readonly Field[] | Fields;
interface Fields {
  readonly [name: string]: Field;
}

/** Writes fields as JSON. Those with protobuf's default value are left out, and bytes are JSON already. */
export function jsonBody(fields: Fields): Uint8Array {
  const parts: Uint8Array[] = [];
  let text = '';
  const write = (value: Field, name: string): void => {
    if (value instanceof Uint8Array) {
      parts.push(Buffer.from(text), mustBeOneValue(value, name));
      text = '';
    } else if (typeof value !== 'object') text += JSON.stringify(value);
    else {
      const isList = Array.isArray(value);
      text += isList ? '[' : '{';
      const entries = Object.entries(value).filter(
        ([, each]) => isList || (each instanceof Uint8Array ? each.length > 0 : Boolean(each)),
      );
      for (const [i, [key, each]] of entries.entries()) {
        text += (i > 0 ? ',' : '') + (isList ? '' : `"${key}":`);
        write(each, key);
      }
      text += isList ? ']' : '}';
    }
  };
  write(fields, '');
  return Buffer.concat([...parts, Buffer.from(text)]);
}

const [quote, backslash, comma, opening, closing] = Buffer.from('"\\,{}');
/** Turns a square bracket into a brace. */
const braceBit = 0x20;

/** Checks only that the bytes cannot reach into the surrounding JSON. The route's parser does the rest. */
function mustBeOneValue(bytes: Uint8Array, name: string): Uint8Array {
  let [depth, isInString] = [0, false];
  for (let i = 0; i < bytes.length && depth >= 0; i++) {
    const byte = bytes[i]!;
    if (byte === quote) isInString = !isInString;
    else if (isInString) i += Number(byte === backslash);
    else if ((byte | braceBit) === opening) depth++;
    else if ((byte | braceBit) === closing || (byte === comma && depth === 0)) depth--;
  }
  if (depth === 0 && !isInString) return bytes;
  throw themisError('BAD_JSON', { message: `the bytes of ${name} must be one JSON value` });
}
