/** The constructors, accessors and formats of PostGIS. The binder translates its measurements and predicates to those of AQL. */
import { isArray, objectFrom, type Value } from '@themisdb/base';
import { budgetOf, elementUnits } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { slow, type Library } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import {
  coordinateText,
  geometry,
  mustBeWgs84,
  shapeBytes,
  shapeOfJson,
  shapeText,
  wgs84,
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

export function defineShapes(library: Library): void {
  library.define('st_makepoint(float8, float8) → geometry', (pair, context) =>
    shapeOfJson(pair, context),
  );
  library.define<[Value, Value, number?]>(
    'st_point(float8, float8, int4?) → geometry',
    ([x, y, srid], context) => {
      mustBeWgs84(srid);
      return shapeOfJson([x, y], context);
    },
  );
  library.define<[Value, Value, Value, Value, number?]>(
    'st_makeenvelope(float8, float8, float8, float8, int4?) → geometry',
    ([west, south, east, north, srid], context) => {
      mustBeWgs84(srid);
      const ring = [
        [west, south],
        [west, north],
        [east, north],
        [east, south],
        [west, south],
      ];
      return shapeOfJson(objectFrom({ type: 'Polygon', coordinates: [ring] }), context);
    },
  );
  for (const [name, combine] of [
    ['st_makeline', lineThrough],
    ['st_collect', collected],
  ] as const) {
    const build = (given: readonly (Shape | null)[], context: SqlContext): Value => {
      budgetOf(context).spend(given.length * elementUnits);
      const shapes = given.filter((each) => each !== null);
      return shapes.length === 0 ? null : shapeOfJson(combine(shapes), context);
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
    shapeOfJson(
      objectFrom({ type: 'Polygon', coordinates: [coordinatesOf(outline, 'LineString')] }),
      context,
    ),
  );
  library.define('st_geomfromgeojson(jsonb) → geometry', ([value], context) =>
    shapeOfJson(value!, context),
  );
  for (const [type, fromText, fromBytes] of [
    [
      'geometry',
      'st_geomfromtext st_geomfromewkt st_geomfromgeojson',
      'st_geomfromwkb st_geomfromewkb',
    ],
    ['geography', 'st_geogfromtext st_geographyfromtext', 'st_geogfromwkb'],
  ]) {
    for (const signature of [`${fromText}(text, int4?)`, `${fromBytes}(bytea, int4?)`])
      library.define<[string, number?]>(`${signature} → ${type}`, ([text, srid], context) => {
        mustBeWgs84(srid);
        return geometry.input(text, context);
      });
    library.define<[Shape, number]>(`st_setsrid(${type}, int4) → ${type}`, ([shape, srid]) => {
      mustBeWgs84(srid);
      return shape;
    });
  }
  const accessors: Readonly<Record<string, (shape: Shape) => Value>> = {
    'st_x float8': (shape) => coordinatesOf(shape, 'Point')[0]!,
    'st_y float8': (shape) => coordinatesOf(shape, 'Point')[1]!,
    'st_srid int4': () => wgs84,
    'st_geometrytype text': ({ type }) => `ST_${type}`,
    'st_astext text': shapeText,
    'st_asewkt text': (shape) => `SRID=${wgs84};${shapeText(shape)}`,
    'st_asgeojson text': ({ type, coordinates }) =>
      `{"type":"${type}","coordinates":${coordinatesJson(coordinates)}}`,
    'st_asbinary bytea': (shape) => bytea.receive(shapeBytes(shape, false)),
    'st_asewkb bytea': (shape) => bytea.receive(shapeBytes(shape, true)),
  };
  for (const [signature, read] of Object.entries(accessors))
    library.define<[Shape]>(
      signature.replace(' ', '(geography) → '),
      ([shape]) => read(shape),
      slow,
    );
}
