/** Arrays of one dimension, records, and pgvector's vectors. */
import { ByteWriter, type ThemisError, type Value } from '@themisdb/base';
import {
  budgetOf,
  callUnitsMax,
  elementUnits,
  itemUnits,
  measureOf,
  spend,
  utcContext,
  type Budget,
} from '../budget.ts';
import type { RecordField, SqlType } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import {
  defineType,
  invalidBinary,
  invalidInput,
  quoted,
  viewOf,
  written,
  type TypeSpec,
} from './define.ts';
import { float4, float4Text, toFloat, type Float } from './floats.ts';

export type List = readonly Value[];

export function severalDimensions(): ThemisError {
  return unsupported('an array of several dimensions', 'Use jsonb for nested lists.');
}

/** Splits the text of an array into the texts of its elements. */
function splitArray(text: string, budget: Budget): (string | null)[] {
  const malformed = (): Error => sqlError('22P02', `malformed array literal: ${quoted(text)}`);
  const body = text.trim().replace(/^\[1:\d+\]=/, '');
  if (/^\[-?\d+:/.test(body))
    throw unsupported('an array with explicit bounds', 'Arrays start at index 1.');
  if (!body.startsWith('{') || !body.endsWith('}')) throw malformed();
  if (/^\{\s*\{/.test(body)) throw severalDimensions();
  const items: (string | null)[] = [];
  const end = body.length - 1;
  if (body.slice(1, end).trim() === '') return items;
  for (let at = 1; at <= end; at++) {
    while (body[at]! <= ' ') at++;
    budget.spend(elementUnits);
    const isQuoted = body[at] === '"';
    const start = isQuoted ? ++at : at;
    for (const stops = isQuoted ? '"' : '",{}'; at < end && !stops.includes(body[at]!); at++)
      if (body[at] === '\\') at++;
    const raw = isQuoted ? body.slice(start, at++) : body.slice(start, at).trimEnd();
    while (body[at]! <= ' ') at++;
    if ((at !== end && body[at] !== ',') || (!isQuoted && raw === '')) throw malformed();
    items.push(!isQuoted && raw.toUpperCase() === 'NULL' ? null : unescaped(raw, budget));
  }
  return items;
}

function unescaped(text: string, budget: Budget): string {
  if (!text.includes('\\')) return text;
  budget.spend(2 * text.length);
  return text.replace(/\\([^])/g, '$1');
}

function itemInput(type: SqlType, text: string, budget: Budget): Value {
  budget.spend(itemUnits(type));
  return type.input(text, budget);
}

/** The text is counted, because each level of nesting can double the quotes in it. */
function itemOutput(type: SqlType, value: Value, budget: Budget): string {
  const text = type.output(value, budget);
  budget.spend(/["\\]/.test(text) ? 4 * text.length : 1 + (text.length >> 2));
  return text;
}

function elementText(text: string): string {
  return /^$|^null$|[ \t\n\r\v\f{},"\\]/i.test(text) ? `"${text.replace(/["\\]/g, '\\$&')}"` : text;
}

function writeItem(writer: ByteWriter, type: SqlType, value: Value): void {
  const bytes = value === null ? undefined : type.send(value);
  writer.raw(int32(bytes?.length ?? -1));
  if (bytes !== undefined) writer.raw(bytes);
}

function int32(value: number): Uint8Array {
  return written(4, (view) => view.setInt32(0, value));
}

function binaryArrayForms(
  element: SqlType,
  lowerBound: number,
): Pick<TypeSpec<List>, 'send' | 'receive'> {
  const measure = measureOf(element);
  return {
    send(items) {
      spend(utcContext, measureOf(element.array!)!(items, callUnitsMax));
      const writer = new ByteWriter();
      const header = [items.length === 0 ? 0 : 1, items.includes(null) ? 1 : 0, element.oid];
      if (items.length > 0) header.push(items.length, lowerBound);
      for (const field of header) writer.raw(int32(field));
      for (const item of items) writeItem(writer, element, item);
      return writer.slice();
    },
    receive(bytes) {
      const view = viewOf(bytes);
      let at = 0;
      const next = (): number => {
        if (at + 4 > bytes.length) throw invalidBinary();
        return view.getInt32((at += 4) - 4);
      };
      const [dimensions, , elementOid] = [next(), next(), next()];
      if (dimensions > 1) throw severalDimensions();
      if (elementOid !== element.oid)
        throw sqlError(
          '42804',
          `binary data has array element type ${elementOid} instead of expected ${element.oid} (${element.displayName})`,
        );
      const [count] = dimensions === 1 ? [next(), next()] : [0];
      const budget = budgetOf(utcContext);
      const items: Value[] = [];
      while (items.length < count) {
        const length = next();
        if (length < -1 || at + length > bytes.length) throw invalidBinary();
        items.push(length < 0 ? null : element.receive(bytes.subarray(at, (at += length))));
        budget.spend(elementUnits + (measure?.(items.at(-1)!, callUnitsMax) ?? 0));
      }
      if (at !== bytes.length) throw invalidBinary();
      return items;
    },
  };
}

/** Marks each item, so that nulls sort last and a shorter list sorts first. */
function listKey(items: List, typeAt: (index: number) => SqlType): Value {
  const key: Value[] = [];
  items.forEach((item, i) => {
    if (item === null) key.push(1, 0);
    else key.push(0, typeAt(i).sortKey?.(item) ?? item);
  });
  return key;
}

/** Creates the array type of `element`, and links the two. */
export function addArrayType(element: SqlType, oid: number): SqlType {
  const { applyModifier } = element;
  const array = defineType<List>({
    ...binaryArrayForms(element, 1),
    oid,
    name: `_${element.name}`,
    displayName: `${element.displayName}[]`,
    category: element.category === 'P' ? 'P' : 'A',
    isComparable: element.isComparable,
    element,
    input(text, context) {
      const budget = budgetOf(context);
      return splitArray(text, budget).map((item) =>
        item === null ? null : itemInput(element, item, budget),
      );
    },
    output(items, context) {
      const budget = budgetOf(context);
      if (budget !== context) budget.spend(items.length * itemUnits(element));
      return `{${items.map((item) => (item === null ? 'NULL' : elementText(itemOutput(element, item, budget)))).join(',')}}`;
    },
    sortKey: (items) => listKey(items, () => element),
    ...(applyModifier && {
      applyModifier: (items: List, typmod: number, isExplicit: boolean) =>
        items.map((item) => (item === null ? null : applyModifier(item, typmod, isExplicit))),
    }),
  });
  Object.assign(element, { array });
  return array;
}

/** int2vector and oidvector: arrays that start at index 0, and whose text separates elements by spaces. */
export function catalogVectorType(element: SqlType, oid: number): SqlType {
  return defineType<List>({
    ...binaryArrayForms(element, 0),
    oid,
    name: `${element.name}vector`,
    category: 'A',
    element,
    input(text, context) {
      const budget = budgetOf(context);
      return Array.from(text.matchAll(/\S+/g), ([item]) => itemInput(element, item, budget));
    },
    output: (items) => (items as readonly number[]).join(' '),
  });
}

/** The index of the first element. */
export function lowerBoundOf(type: SqlType): number {
  return type.element!.array === type ? 1 : 0;
}

function fieldText(text: string): string {
  return /^$|[ \t\n\r\v\f(),"\\]/.test(text) ? `"${text.replace(/["\\]/g, '$&$&')}"` : text;
}

/** Creates a record type and its array type. Without fields it is the pseudo-type that stands for any record. */
export function makeRecordType(fields: readonly RecordField[] | undefined): SqlType {
  const typeAt = (index: number): SqlType => fields![index]!.type;
  const refuse = (): never => {
    throw sqlError('0A000', 'input of anonymous composite types is not implemented');
  };
  const type = defineType<List>({
    oid: 2249,
    name: 'record',
    category: 'P',
    isComparable: fields?.every((field) => field.type.isComparable) ?? true,
    input: refuse,
    receive: refuse,
    output(items, context) {
      const budget = budgetOf(context);
      return `(${items.map((item, i) => (item === null ? '' : fieldText(itemOutput(typeAt(i), item, budget)))).join(',')})`;
    },
    send(items) {
      const writer = new ByteWriter();
      writer.raw(int32(items.length));
      items.forEach((item, i) => {
        writer.raw(int32(typeAt(i).oid));
        writeItem(writer, typeAt(i), item);
      });
      return writer.slice();
    },
    sortKey: (items) => listKey(items, typeAt),
  });
  addArrayType(type, 2287);
  return Object.assign(type, fields && { fields });
}

export const vectorDimensionsMax = 16_000;

export function checkVector(items: List): readonly Float[] {
  if (items.length === 0) throw sqlError('22000', 'vector must have at least 1 dimension');
  if (items.length > vectorDimensionsMax)
    throw sqlError('54000', `vector cannot have more than ${vectorDimensionsMax} dimensions`);
  if (items.includes(null)) throw sqlError('22004', 'array must not contain nulls');
  const special = items.find((item) => typeof item === 'string');
  if (special === undefined) return items as readonly Float[];
  throw sqlError('22000', `${special === 'NaN' ? 'NaN' : 'infinite value'} not allowed in vector`);
}

/** Extensions have no fixed oids, so this one is taken from the range that PostgreSQL leaves unused. */
export const vector: SqlType = defineType<readonly Float[]>({
  oid: 9_000,
  name: 'vector',
  category: 'U',
  input(text, context) {
    const body = text.trim();
    if (!body.startsWith('[') || !body.endsWith(']')) throw invalidInput('vector', text);
    const items =
      body.slice(1, -1).trim() === '' ? [] : body.slice(1, -1).split(',', vectorDimensionsMax + 1);
    spend(context, 2 * elementUnits * items.length);
    return checkVector(items.map((item) => float4.input(item, context)));
  },
  output(items, context) {
    spend(context, items.length * itemUnits(float4));
    return `[${items.map((item) => float4Text(Math.fround(Number(item)))).join(',')}]`;
  },
  receive(bytes) {
    const length = viewOf(bytes.subarray(0, 2), 2).getUint16(0);
    const view = viewOf(bytes, 4 + 4 * length);
    return checkVector(Array.from({ length }, (_, i) => toFloat(view.getFloat32(4 + 4 * i))));
  },
  send: (items) =>
    written(4 + 4 * items.length, (view) => {
      view.setUint32(0, items.length << 16);
      items.forEach((item, i) => view.setFloat32(4 + 4 * i, Number(item)));
    }),
  applyModifier(items, dimensions) {
    if (items.length === dimensions) return items;
    throw sqlError('22000', `expected ${dimensions} dimensions, not ${items.length}`);
  },
});
