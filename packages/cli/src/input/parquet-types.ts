// The decoder does not report some of Parquet's types, so they are read from the schema in the footer (parquet.thrift).

/** A struct by the numbers of its fields. Only integers, lists and structs are kept. */
type Struct = Map<number, unknown>;

const thrift = { stop: 0, false: 2, byte: 3, i64: 6, binary: 8, list: 9, struct: 12 };
const schemaField = 2;
const element = { type: 1, children: 5, convertedType: 6, logicalType: 10 };
const physical = { int96: 3 };
const converted = { json: 19, interval: 21 };
const logical = { json: 12, uuid: 14 };

/** Reads the fields of a struct in Thrift's compact protocol, up to `lastField`. */
function readThrift(bytes: Buffer, lastField: number): Struct {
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
    if (type <= thrift.false) return undefined;
    if (type <= thrift.i64) return type === thrift.byte ? bytes.readInt8(at++) : signed();
    if (type === thrift.struct) return struct();
    if (type === thrift.binary) return void (at = unsigned() + at);
    const head = bytes.readUInt8(at++);
    if (type !== thrift.list || (head & 15) !== thrift.struct)
      throw new Error('its schema is invalid');
    return Array.from({ length: head >> 4 === 15 ? unsigned() : head >> 4 }, () => struct());
  };
  const struct = (last?: number): Struct => {
    const fields: Struct = new Map();
    for (let id = 0; id !== last;) {
      const head = bytes.readUInt8(at++);
      if (head === thrift.stop) break;
      id = head >> 4 === 0 ? signed() : id + (head >> 4);
      fields.set(id, value(head & 15));
    }
    return fields;
  };
  return struct(lastField);
}

/** Returns the name of an extension type for each leaf of the schema that needs one. */
export function leafExtensions(footer: Buffer): (string | undefined)[] {
  const elements = readThrift(footer, schemaField).get(schemaField) as Struct[];
  return elements
    .filter((each) => each.has(element.type) && !each.get(element.children))
    .map((leaf) => {
      const logicalType = leaf.get(element.logicalType) as Struct | undefined;
      const convertedType = leaf.get(element.convertedType);
      if (convertedType === converted.json || logicalType?.has(logical.json)) return 'arrow.json';
      if (logicalType?.has(logical.uuid)) return 'arrow.uuid';
      if (convertedType === converted.interval) return 'parquet.interval';
      return leaf.get(element.type) === physical.int96 ? 'parquet.int96' : undefined;
    });
}
