import { ByteWriter, isArray, thresholds, viewOf, type Value } from '@themisdb/base';
import {
  Coded,
  Constant,
  Encoded,
  nullNumber,
  Numbers,
  Struct,
  Values,
  type Vector,
} from './vectors.ts';

/** Chooses a vector for values, which must not be changed afterwards. */
export function vectorOf(values: readonly Value[]): Vector {
  const { length } = values;
  let same = 1;
  while (same < length && Object.is(values[same], values[0])) same++;
  if (same === length) return new Constant(values[0]!, length);
  const scale = scaleOf(values.find((value) => value !== null) ?? 0);
  if (scale < 0) return new Values(values);
  const data = new Float64Array(length);
  for (let i = 0; i < length; i++) {
    const value = values[i]!;
    if (value === null) data[i] = nullNumber;
    else if (scaleOf(value) === scale)
      data[i] = typeof value === 'number' ? value : (value as readonly number[])[0]!;
    else return new Values(values);
  }
  return new Numbers(data, 'decimal', scale);
}

/** Returns 0 for a number, the scale of what has the form of a decimal, and otherwise -1. */
function scaleOf(value: Value): number {
  if (typeof value === 'number') return 0;
  const scale = isArray(value) && value.length === 2 && Number.isInteger(value[0]) && value[1];
  return typeof scale === 'number' && scale > 0 && (scale & 15) === scale ? scale : -1;
}

/** Copies vectors into one, which has the kind of the longest if that can hold all values. */
export function concat(parts: readonly Vector[]): Vector {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const weight = (part: Vector): number => (part instanceof Constant ? 0 : part.length);
  const main = parts.reduce((a, b) => (weight(b) > weight(a) ? b : a));
  if (
    main instanceof Constant &&
    parts.every(
      (part) =>
        part.length === 0 || (part instanceof Constant && Object.is(part.value, main.value)),
    )
  )
    return new Constant(main.value, length);
  const joined =
    main instanceof Numbers
      ? asNumbers(parts, length, main)
      : main instanceof Encoded
        ? asEncoded(parts, length, main)
        : main instanceof Struct
          ? asStruct(parts, main)
          : asCoded(parts, length);
  if (joined !== undefined) return joined;
  const values: Value[] = [];
  for (const part of parts) for (let i = 0; i < part.length; i++) values.push(part.at(i));
  return new Values(values);
}

/** Takes apart one or more arrays of the same length. */
export function fieldsOf(arrays: Vector): readonly Vector[] {
  if (arrays instanceof Struct) return arrays.fields;
  const { length } = arrays;
  const lists = Array.from(
    { length: arrays instanceof Constant ? 1 : length },
    (_, i) => arrays.at(i) as readonly Value[],
  );
  return lists[0]!.map((first, k) =>
    lists.length === 1 ? new Constant(first, length) : vectorOf(lists.map((list) => list[k]!)),
  );
}

/** Like `gather`, where the position `vector.length` stands for null. */
export function gatherOrNull(vector: Vector, positions: Int32Array): Vector {
  if (vector instanceof Struct) return vector.map((field) => gatherOrNull(field, positions));
  if (vector instanceof Encoded) {
    const bounds = new Int32Array(vector.bounds.length + 2).fill(-1, -2);
    bounds.set(vector.bounds);
    return new Encoded(vector.data, bounds, vector.codec).gather(positions);
  }
  return concat([vector, new Constant(null, 1)]).gather(positions);
}

function asStruct(parts: readonly Vector[], main: Struct): Vector | undefined {
  const structs: Struct[] = [];
  for (const part of parts) {
    if (part instanceof Struct && part.fields.length === main.fields.length) structs.push(part);
    else if (part instanceof Constant && part.value === null) structs.push(main.map(() => part));
    else return undefined;
  }
  return new Struct(
    main.fields.map((_, i) => concat(structs.map(({ fields }) => fields[i]!))),
    concat(structs.map(({ presence }) => presence)),
  );
}

function asNumbers(parts: readonly Vector[], length: number, main: Numbers): Vector | undefined {
  const data = new Float64Array(length);
  let to = 0;
  for (const part of parts) {
    if (main.isLike(part)) data.set((part as Numbers).data, to);
    else if (part instanceof Constant && !Number.isNaN(main.numberOf(part.value)))
      data.fill(main.numberOf(part.value), to, to + part.length);
    else
      for (let i = 0; i < part.length; i++)
        if (Number.isNaN((data[to + i] = main.numberOf(part.at(i))))) return undefined;
    to += part.length;
  }
  return main.with(data);
}

function asCoded(parts: readonly Vector[], length: number): Vector | undefined {
  const codes = new Uint16Array(length);
  const dictionary: Value[] = [];
  const known = new Map<Value, number>();
  const codeOf = (value: Value): number => {
    // A Map takes −0 for 0, and hashes long strings by their length.
    if (Object.is(value, -0) || (typeof value === 'string' && value.length > 1000))
      return dictionary.push(value) - 1;
    let code = known.get(value);
    if (code === undefined) known.set(value, (code = dictionary.push(value) - 1));
    return code;
  };
  const mappings = new Map<readonly Value[], Int32Array>();
  let to = 0;
  for (const part of parts) {
    if (part instanceof Constant) codes.fill(codeOf(part.value), to, (to += part.length));
    else if (part instanceof Coded) {
      const mapping = mappings.get(part.dictionary) ?? new Int32Array(part.dictionary.length);
      mappings.set(part.dictionary, mapping);
      for (let i = 0; i < part.length; i++)
        codes[to++] = (mapping[part.codes[i]!] ||= codeOf(part.at(i)) + 1) - 1;
    } else
      for (let i = 0; i < part.length && dictionary.length <= thresholds.dictionaryMax; i++)
        codes[to++] = codeOf(part.at(i));
    if (dictionary.length > thresholds.dictionaryMax) return undefined;
  }
  return new Coded(codes, dictionary);
}

function asEncoded(
  parts: readonly Vector[],
  length: number,
  { codec }: Encoded,
): Vector | undefined {
  const isLike = (part: Vector): part is Encoded => part instanceof Encoded && part.codec === codec;
  let bytes = 1024;
  for (const { bounds } of parts.filter(isLike))
    for (let i = 0; i < bounds.length; i += 2) bytes += bounds[i + 1]! - bounds[i]!;
  if (bytes > 2 ** 30) return undefined;
  const out = new ByteWriter(bytes);
  const bounds = new Int32Array(2 * length).fill(-1);
  let to = 0;
  for (const part of parts) {
    if (isLike(part)) copyEncoded(part, out, bounds.subarray(to, (to += part.bounds.length)));
    else
      for (let i = 0; i < part.length; i++, to += 2) {
        const value = part.at(i);
        if (value === null) continue;
        const encoded = codec.encode(value);
        // A large value that many rows share would be copied for each of them.
        if (encoded === undefined || out.length > 2 * bytes + 2 ** 22) return undefined;
        bounds[to] = out.length;
        out.raw(encoded);
        bounds[to + 1] = out.length;
      }
  }
  return new Encoded(out.bytes.length > bytes ? out.slice() : out.bytes, bounds, codec);
}

/** Adjacent values are copied together. */
function copyEncoded({ data, bounds }: Encoded, out: ByteWriter, target: Int32Array): void {
  const view = viewOf(data);
  let start = 0;
  let end = 0;
  for (let i = 0; i < bounds.length; i += 2) {
    if (bounds[i]! < 0) continue;
    if (bounds[i] !== end) {
      out.copy(view, start, end);
      start = bounds[i]!;
    }
    end = bounds[i + 1]!;
    target[i] = out.length + bounds[i]! - start;
    target[i + 1] = out.length + end - start;
  }
  out.copy(view, start, end);
}
