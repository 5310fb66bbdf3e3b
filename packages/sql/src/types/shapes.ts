/**
 * PostGIS's geography and geometry, in two dimensions and with the SRID 4326. A value is a GeoJSON object, as in AQL.
 * A geometry can also lack an SRID. It then has the further member `srid: 0`.
 * The text form is hexadecimal EWKB. WKT, EWKT and GeoJSON are accepted too.
 */
import { isArray, isObject, objectFrom, type Value } from '@themisdb/base';
import { budgetOf, elementUnits, utcContext } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { unsupported } from '../errors.ts';
import { decimalText, decimalToNumber, parseDecimal, round, trimScale } from './decimal.ts';
import {
  defineType,
  invalidBinary,
  invalidInput,
  invalidParameter,
  viewOf,
  written,
} from './define.ts';
import { decimalOf, parseDocument } from './json.ts';
import { bytea } from './strings.ts';

type List = readonly Value[];
export type Shape = { readonly type: string; readonly coordinates: List; readonly srid?: 0 };

/** By their numbers in WKB, which also serve as type modifiers. */
export const shapeKinds: readonly string[] = [
  'Geometry',
  'Point',
  'LineString',
  'Polygon',
  'MultiPoint',
  'MultiLineString',
  'MultiPolygon',
];
const [point, line, polygon, multiPoint] = [1, 2, 3, 4];
/** Stands for a ring of a polygon, which has no number in WKB. */
const ring = -1;
const hasSrid = 0x20000000;
export const wgs84 = 4326;
/** Set in a type modifier that names no SRID, as in `geometry(Point)`. */
const anySrid = 8;

function partOf(kind: number): number {
  return kind >= multiPoint ? kind - 3 : kind === polygon ? ring : point;
}

function mustBeWgs84(srid: number): void {
  if (srid !== wgs84 && srid !== 0)
    throw unsupported(
      `the SRID ${srid}`,
      'Transform the coordinates to longitude and latitude, whose SRID is 4326.',
    );
}

export function sridOf({ srid }: Shape): number {
  return srid ?? wgs84;
}

/** @throws 0A000 unless the SRID is 4326, or 0 for none. */
export function withSrid(shape: Shape, srid: number): Shape {
  mustBeWgs84(srid);
  if (sridOf(shape) === srid) return shape;
  const { type, coordinates } = shape;
  return objectFrom({ type, coordinates, ...(srid === 0 && { srid }) }) as Shape;
}

/** A shape as a geography. */
export function inWgs84(shape: Shape): Shape {
  return withSrid(shape, wgs84);
}

const wgs84Crs = objectFrom({ type: 'name', properties: objectFrom({ name: `EPSG:${wgs84}` }) });

/** A geometry in SQL's JSON. It states its SRID, because the default is 0 in SQL's text input and 4326 in a document. */
export function geometryDocument(shape: Shape): Value {
  const { type, coordinates } = shape;
  return sridOf(shape) === 0 ? shape : objectFrom({ type, crs: wgs84Crs, coordinates });
}

/** Reads the member `srid`, or the `crs` of older GeoJSON, which has a name such as `EPSG:4326`. */
function declaredSrid(value: Value): number | undefined {
  if (!isObject(value)) return undefined;
  const { srid, crs } = value;
  if (typeof srid === 'number') return srid;
  const name = isObject(crs) && isObject(crs['properties']) && crs['properties']['name'];
  if (typeof name !== 'string') return undefined;
  return Number(/EPSG:(?:[\d.]*:)?(\d+)$/i.exec(name)?.[1] ?? wgs84);
}

function mustBeKind(kind: number): number {
  if (kind > 0 && kind < shapeKinds.length) return kind;
  throw unsupported(
    'this kind of shape',
    `Use one of ${shapeKinds.slice(1).join(', ')}, in two dimensions and not empty.`,
  );
}

function coordinateOf(item: Value): number {
  return typeof item === 'number' ? item : decimalToNumber(decimalOf(item) ?? 'NaN');
}

/** Validates a GeoJSON object or a pair of longitude and latitude, and leaves out its other members. */
export function shapeOfJson(value: Value, context: SqlContext): Shape {
  const { type, coordinates } = isObject(value) ? value : { type: 'Point', coordinates: value };
  const srid = declaredSrid(value) ?? wgs84;
  mustBeWgs84(srid);
  const budget = budgetOf(context);
  const checked = (kind: number, items: Value | undefined): List => {
    budget.spend(4 * elementUnits);
    if (!isArray(items)) throw invalidParameter('the coordinates of a shape must be arrays');
    if (kind === point) {
      const x = coordinateOf(items[0] ?? null);
      const y = coordinateOf(items[1] ?? null);
      if (items.length === 2 && Math.abs(x) <= 180 && Math.abs(y) <= 90) return [x + 0, y + 0];
      if (items.length > 2)
        throw invalidParameter(
          'a position has only a longitude and a latitude; keep the altitude in a column of its own',
        );
      throw invalidParameter(
        `a position must be a longitude from -180 to 180 and a latitude from -90 to 90, not (${x} ${y})`,
      );
    }
    const parts = items.map((item) => checked(partOf(kind), item));
    if (parts.length < (kind === ring ? 4 : kind === line ? 2 : 1))
      throw invalidParameter('geometry requires more points');
    if (kind === ring && parts[0]!.some((each, i) => each !== parts.at(-1)![i]))
      throw invalidParameter('geometry contains non-closed rings');
    return parts;
  };
  const kind = mustBeKind(shapeKinds.indexOf(type as string));
  return withSrid(
    objectFrom({ type: type!, coordinates: checked(kind, coordinates) }) as Shape,
    srid,
  );
}

/** As in PostGIS, a coordinate has a limited number of decimal places, and an exponent only if it is tiny. */
export function coordinateText(value: number, placesMax: number): string {
  const shortest = String(value);
  const places = Number.isInteger(value) ? 0 : shortest.length - shortest.indexOf('.') - 1;
  if (places <= placesMax && !shortest.includes('e')) return shortest;
  const [mantissa, exponent] = value.toExponential().split('e') as [string, string];
  const isTiny = value !== 0 && Math.abs(value) <= 1e-8;
  const digits = parseDecimal(isTiny ? mantissa : shortest);
  return decimalText(trimScale(round(digits, placesMax))) + (isTiny ? `e${exponent}` : '');
}

export function shapeText({ type, coordinates }: Shape): string {
  const text = (items: List): string =>
    isArray(items[0])
      ? `(${items.map((item) => text(item as List)).join(',')})`
      : (items as number[]).map((each) => coordinateText(each, 15)).join(' ');
  return (
    type.toUpperCase() +
    text(
      type === 'Point'
        ? [coordinates]
        : type === 'MultiPoint'
          ? coordinates.map((each) => [each])
          : coordinates,
    )
  );
}

/** A number in WKT, with the space before it. */
const wktNumber = /\s*[+-]?(?=\.?\d)\d*(?:\.\d*)?(?:e[+-]?\d+)?(?=[\s(),])/iy;
const wktMarks = { open: /\s*\(/y, close: /\s*\)/y, comma: /\s*,/y };

/**
 * Parses the coordinates in WKT, which begin at `start`. Other sessions wait meanwhile, so this allocates little besides its
 * result: with a list of the tokens, a shape of 100,000 positions would take twice as long.
 */
function parseCoordinates(text: string, start: number, kind: number): List {
  let at = start;
  const accept = (token: RegExp): boolean => {
    token.lastIndex = at;
    if (!token.test(text)) return false;
    at = token.lastIndex;
    return true;
  };
  const number = (): number | undefined => {
    const from = at;
    return accept(wktNumber) ? Number(text.slice(from, at)) : undefined;
  };
  const position = (): List => {
    const x = number();
    const y = number();
    if (x === undefined || y === undefined) throw invalidInput('geometry', text);
    const items = [x, y];
    for (let more = number(); more !== undefined; more = number()) items.push(more);
    return items;
  };
  const parts = (partKind: number): List => {
    const items: List[] = [];
    do items.push(read(partKind));
    while (accept(wktMarks.comma));
    return items;
  };
  const read = (own: number): List => {
    const isEnclosed = accept(wktMarks.open);
    const items = own === point ? position() : parts(partOf(own));
    if (isEnclosed ? !accept(wktMarks.close) : own !== point) throw invalidInput('geometry', text);
    return items;
  };
  const coordinates = read(kind);
  if (at < text.length) throw invalidInput('geometry', text);
  return coordinates;
}

function parseWkt(text: string, context: SqlContext): Shape {
  const [, srid = '0', name, body] = /^(?:SRID=(\d+)\s*;)?([a-z\s]+)(\(.*\))?$/is.exec(text) ?? [];
  if (name === undefined || (body === undefined && !/EMPTY$/i.test(name)))
    throw invalidInput('geometry', text);
  mustBeWgs84(Number(srid));
  const kind = mustBeKind(
    shapeKinds.findIndex((each) => each.toUpperCase() === name.trim().toUpperCase()),
  );
  const coordinates = parseCoordinates(text, text.length - body!.length, kind);
  return withSrid(
    shapeOfJson(objectFrom({ type: shapeKinds[kind]!, coordinates }), context),
    Number(srid),
  );
}

function parseWkb(bytes: Uint8Array, context: SqlContext = utcContext): Shape {
  budgetOf(context).spend(4 * bytes.length);
  const view = viewOf(bytes);
  let at = 0;
  let isLittle = true;
  let srid = 0;
  const take = (length: number): number => {
    if ((at += length) > bytes.length) throw invalidBinary();
    return at - length;
  };
  const integer = (): number => view.getUint32(take(4), isLittle);
  const header = (): number => {
    isLittle = bytes[take(1)] === 1;
    const flags = integer();
    if (flags & hasSrid) srid = integer();
    mustBeWgs84(srid);
    return mustBeKind(flags & ~hasSrid);
  };
  const read = (kind: number): List => {
    if (kind === point)
      return [view.getFloat64(take(8), isLittle), view.getFloat64(take(8), isLittle)];
    const parts: List[] = [];
    for (let left = integer(); left > 0; left--) {
      if (kind >= multiPoint && header() !== partOf(kind)) throw invalidBinary();
      parts.push(read(partOf(kind)));
    }
    return parts;
  };
  const kind = header();
  const coordinates = read(kind);
  if (at < bytes.length) throw invalidBinary();
  return withSrid(shapeOfJson(objectFrom({ type: shapeKinds[kind]!, coordinates }), context), srid);
}

const headerBytes = 5;

/** The length of the coordinates in WKB. */
function wkbLength(kind: number, items: List): number {
  if (kind === point) return 16;
  let length = 4 + (kind >= multiPoint ? items.length * headerBytes : 0);
  for (const item of items) length += wkbLength(partOf(kind), item as List);
  return length;
}

/** WKB, or with an SRID other than 0, EWKB. */
export function shapeBytes({ type, coordinates }: Shape, srid: number): Uint8Array {
  const kind = shapeKinds.indexOf(type);
  return written(headerBytes + (srid === 0 ? 0 : 4) + wkbLength(kind, coordinates), (view) => {
    let at = 0;
    const take = (length: number): number => (at += length) - length;
    const integer = (value: number): void => view.setUint32(take(4), value, true);
    const header = (flags: number): void => {
      view.setUint8(take(1), 1);
      integer(flags);
    };
    const write = (own: number, items: List): void => {
      if (own === point) {
        view.setFloat64(take(8), items[0] as number, true);
        view.setFloat64(take(8), items[1] as number, true);
        return;
      }
      integer(items.length);
      for (const item of items) {
        if (own >= multiPoint) header(partOf(own));
        write(partOf(own), item as List);
      }
    };
    header(srid === 0 ? kind : kind | hasSrid);
    if (srid !== 0) integer(srid);
    write(kind, coordinates);
  });
}

function parseShape(given: string, context: SqlContext): Shape {
  budgetOf(context).spend(8 * given.length);
  const text = given.trim();
  if (text.startsWith('{')) {
    const value = parseDocument(text, context, 'rounded');
    return withSrid(shapeOfJson(value, context), declaredSrid(value) ?? 0);
  }
  const isHex = text.startsWith('0') && text.length % 2 === 0 && !/[^\da-f]/i.test(text);
  return isHex ? parseWkb(bytea.send(text.toLowerCase()), context) : parseWkt(text, context);
}

function spatialType(name: string, oid: number, normalize: (shape: Shape) => Shape): SqlType {
  const send = (shape: Shape): Uint8Array => shapeBytes(shape, sridOf(shape));
  return defineType<Shape>({
    oid,
    name,
    category: 'U',
    extension: 'postgis',
    delimiter: ':',
    input: (text, context) => normalize(parseShape(text, context)),
    output: (shape, context) =>
      (bytea.receive(send(shapeOfJson(shape, context))) as string).toUpperCase(),
    receive: (bytes) => normalize(parseWkb(bytes)),
    send,
    applyModifier(shape, typmod) {
      const kind = typmod & ~anySrid;
      if (kind === 0 || shape.type === shapeKinds[kind])
        return typmod & anySrid ? shape : inWgs84(shape);
      throw invalidParameter(
        `Geometry type (${shape.type}) does not match column type (${shapeKinds[kind]})`,
      );
    },
  });
}

export const geometry: SqlType = spatialType('geometry', 9006, (shape) => shape);
export const geography: SqlType = spatialType('geography', 9008, inWgs84);

export function isSpatial(type: SqlType): boolean {
  return type === geometry || type === geography;
}

/** Encodes the arguments of `geography(Point, 4326)`. */
export function spatialModifier(type: SqlType, kind: number, srid: number = 0): number {
  mustBeWgs84(srid);
  return (kind === 0 ? kind : mustBeKind(kind)) | (type === geometry && srid === 0 ? anySrid : 0);
}

/** The inverse of `spatialModifier`, with its parentheses. */
export function spatialModifierText(typmod: number): string {
  if (typmod === anySrid) return '';
  return `(${shapeKinds[typmod & ~anySrid]}${typmod & anySrid ? '' : `,${wgs84}`})`;
}
