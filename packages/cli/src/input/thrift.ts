// docs/dependencies.md says why no library does this.

/** A struct by the numbers of its fields. Only integers, bytes, lists and structs are kept. */
export type Struct = Map<number, unknown>;

const thrift = { stop: 0, false: 2, byte: 3, i64: 6, double: 7, binary: 8, list: 9, struct: 12 };

/** Reads a struct in Thrift's compact protocol, and returns it with its length. @throws RangeError if it is cut off. */
export function readThrift(bytes: Buffer): { readonly fields: Struct; readonly length: number } {
  let at = 0;
  const unsigned = (): number => {
    const byte = bytes.readUInt8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * unsigned();
  };
  const signed = (): number => {
    const zigzag = unsigned();
    return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  };
  const value = (type: number): unknown => {
    if (at > bytes.length) throw new RangeError('its metadata is cut off');
    if (type <= thrift.false) return undefined;
    if (type <= thrift.i64) return type === thrift.byte ? bytes.readInt8(at++) : signed();
    if (type === thrift.struct) return struct();
    if (type === thrift.double) return void (at += 8);
    if (type === thrift.binary) {
      const length = unsigned();
      return bytes.subarray(at, (at += length));
    }
    const head = bytes.readUInt8(at++);
    const length = head >> 4 === 15 ? unsigned() : head >> 4;
    if (type !== thrift.list || length > bytes.length) throw new Error('its metadata is invalid');
    // The list grows with its elements, because nested lists can claim far more than the input holds.
    const list: unknown[] = [];
    // In a list, a Boolean takes a byte.
    while (list.length < length) list.push(value(Math.max(thrift.byte, head & 15)));
    return list;
  };
  const struct = (): Struct => {
    const fields: Struct = new Map();
    for (let id = 0, head; (head = bytes.readUInt8(at++)) !== thrift.stop;) {
      id = head >> 4 === 0 ? signed() : id + (head >> 4);
      fields.set(id, value(head & 15));
    }
    return fields;
  };
  return { fields: struct(), length: at };
}
