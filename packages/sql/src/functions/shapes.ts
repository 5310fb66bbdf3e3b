/** The constructors, accessors and formats of PostGIS. The binder translates its measurements and predicates to those of AQL. */
import { isArray, objectFrom, type Value } from '@themisdb/base';
import { budgetOf, elementUnits } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { slow, type Library } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import {
  coordinateText,
  geography,
  geometry,
  inWgs84,
  shapeBytes,
  shapeOfJson,
  shapeText,
  sridOf,
  wgs84,
  withSrid,
  type Shape,
} from '../types/shapes.ts';
import { bytea } from '../types/strings.ts';

function coordinatesOf(shape: Shape, type: string): Shape['coordinates'] {
  if (shape.type === type) return shape.coordinates;
  throw invalidParameter(`the argument must be a ${type}, not a ${shape.type}`);
}

function lineThrough(shapes: readonly Shape[]): Value {
  return objectFrom({
    type: 'LineString',
    coordinates: shapes.flatMap((each) =>
      each.type === 'LineString' ? each.coordinates : [coordinatesOf(each, 'Point')],
    ),
  });
}

function collected(shapes: readonly Shape[]): Value {
  const { type } = shapes[0]!;
  return objectFrom({
    type: `Multi${type}`,
    coordinates: shapes.map((each) => coordinatesOf(each, type)),
  });
}

function coordinatesJson(value: Value): string {
  return isArray(value)
    ? `[${value.map(coordinatesJson).join(',')}]`
    : coordinateText(Number(value), 9);
}

function extendedText(shape: Shape): string {
  return (sridOf(shape) === 0 ? '' : `SRID=${wgs84};`) + shapeText(shape);
}

export function defineShapes(library: Library): void {
  library.define('st_makepoint(float8, float8) → geometry', (pair, context) =>
    withSrid(shapeOfJson(pair, context), 0),
  );
  library.define<[Value, Value, number?]>(
    'st_point(float8, float8, int4?) → geometry',
    ([x, y, srid = 0], context) => withSrid(shapeOfJson([x, y], context), srid),
  );
  library.define<[Value, Value, Value, Value, number?]>(
    'st_makeenvelope(float8, float8, float8, float8, int4?) → geometry',
    ([west, south, east, north, srid = 0], context) => {
      const ring = [
        [west, south],
        [west, north],
        [east, north],
        [east, south],
        [west, south],
      ];
      return withSrid(
        shapeOfJson(objectFrom({ type: 'Polygon', coordinates: [ring] }), context),
        srid,
      );
    },
  );
  for (const [name, combine] of [
    ['st_makeline', lineThrough],
    ['st_collect', collected],
  ] as const) {
    const build = (given: readonly (Shape | null)[], context: SqlContext): Value => {
      budgetOf(context).spend(given.length * elementUnits);
      const shapes = given.filter((each) => each !== null);
      if (shapes.length === 0) return null;
      const srid = sridOf(shapes[0]!);
      if (shapes.some((each) => sridOf(each) !== srid))
        throw invalidParameter(`${name}() cannot combine the SRIDs 0 and ${wgs84}; use ST_SetSRID`);
      return withSrid(shapeOfJson(combine(shapes), context), srid);
    };
    library.define<[Shape | null, Shape | null]>(
      `${name}(geometry, geometry) → geometry`,
      ([a, b], context) => (a === null || b === null ? (a ?? b) : build([a, b], context)),
      { isStrict: name === 'st_makeline' },
    );
    library.define<[Shape[]]>(`${name}(_geometry) → geometry`, ([shapes], context) =>
      build(shapes.flat(Infinity), context),
    );
  }
  library.define<[Shape]>('st_makepolygon(geometry) → geometry', ([outline], context) =>
    withSrid(
      shapeOfJson(
        objectFrom({ type: 'Polygon', coordinates: [coordinatesOf(outline, 'LineString')] }),
        context,
      ),
      sridOf(outline),
    ),
  );
  library.define('st_geomfromgeojson(jsonb) → geometry', ([value], context) =>
    inWgs84(shapeOfJson(value!, context)),
  );
  library.define<[string]>('st_geomfromgeojson(text) → geometry', ([text], context) =>
    geography.input(text, context),
  );
  for (const [type, fromText, fromBytes] of [
    ['geometry', 'st_geomfromtext st_geomfromewkt', 'st_geomfromwkb st_geomfromewkb'],
    ['geography', 'st_geogfromtext st_geographyfromtext', 'st_geogfromwkb'],
  ]) {
    const fitted = (shape: Shape, srid = sridOf(shape)): Shape =>
      withSrid(shape, type === 'geography' && srid === 0 ? wgs84 : srid);
    for (const signature of [`${fromText}(text, int4?)`, `${fromBytes}(bytea, int4?)`])
      library.define<[string, number?]>(`${signature} → ${type}`, ([text, srid], context) =>
        fitted(geometry.input(text, context) as Shape, srid),
      );
    library.define<[Shape, number]>(`st_setsrid(${type}, int4) → ${type}`, ([shape, srid]) =>
      fitted(shape, srid),
    );
  }
  const accessors: Readonly<Record<string, (shape: Shape) => Value>> = {
    'st_x float8': (shape) => coordinatesOf(shape, 'Point')[0]!,
    'st_y float8': (shape) => coordinatesOf(shape, 'Point')[1]!,
    'st_geometrytype text': ({ type }) => `ST_${type}`,
    'st_astext text': shapeText,
    'st_asgeojson text': ({ type, coordinates }) =>
      `{"type":"${type}","coordinates":${coordinatesJson(coordinates)}}`,
    'st_asbinary bytea': (shape) => bytea.receive(shapeBytes(shape, 0)),
  };
  // The implicit cast to geography would change their results.
  const sridAccessors: typeof accessors = {
    'st_srid int4': sridOf,
    'st_asewkt text': extendedText,
    'st_asewkb bytea': (shape) => bytea.receive(shapeBytes(shape, sridOf(shape))),
  };
  // These take a literal, which would otherwise be ambiguous.
  for (const [signature, read] of Object.entries(sridAccessors))
    library.define<[string]>(
      signature.replace(' ', '(text) → '),
      ([text], context) => read(geometry.input(text, context) as Shape),
      slow,
    );
  const byType = { geography: { ...accessors, ...sridAccessors }, geometry: sridAccessors };
  for (const [type, readers] of Object.entries(byType))
    for (const [signature, read] of Object.entries(readers))
      library.define<[Shape]>(
        signature.replace(' ', `(${type}) → `),
        ([shape]) => read(shape),
        slow,
      );
}
