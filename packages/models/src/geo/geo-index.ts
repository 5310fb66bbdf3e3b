import { isObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import { valueAt } from '@themisdb/storage';
import type { PlannedIndexKind } from '../contract/index-planner.ts';
import {
  inTimeSlices,
  runToCompletion,
  unmetered,
  type Meter,
  type Steps,
} from '../contract/meter.ts';
import { numberAt, numbersOf } from './cells.ts';
import { geoPlanner } from './geo-planner.ts';
import { isCompound, shapeInSteps, shapeOf, type GeoShape } from './geo-shape.ts';
import { NotAShape } from './not-a-shape.ts';
import { planarMarginOf } from './planar.ts';

/**
 * A geo index over one attribute with GeoJSON or `[longitude, latitude]`, or over two with latitude and
 * longitude. Entities without a location are indexed under null, so that the index covers every entity.
 */
export const geoIndex: PlannedIndexKind = {
  type: 'geo',
  planner: geoPlanner,
  define({ fields, unique, sparse, storedValues = [], deduplicate, params = {} }) {
    if (fields.length < 1 || fields.length > 2)
      refuse('a geo index has one field (GeoJSON), or two (latitude and longitude)');
    if (fields.some((field) => parseAttributePath(field).expandAfter !== undefined))
      refuse('a geo index cannot expand arrays');
    if (unique === true || sparse === true || deduplicate === false || storedValues.length > 0)
      refuse('a geo index is neither unique nor sparse, and stores no other values');
    const { geoJson = fields.length === 1, ...unknown } = params;
    const [other] = Object.keys(unknown);
    if (other !== undefined) refuse(`a geo index has no setting "${other}"; it has "geoJson"`);
    if (geoJson !== (fields.length === 1))
      refuse(
        'geoJson must be true for one field, which holds GeoJSON or [longitude, latitude], and false for two, latitude and longitude',
      );
    const plain = { unique: false, sparse: false, deduplicate: true, storedValues: [] };
    return { fields, ...plain, params: objectFrom({ geoJson }) };
  },
  precompute: (index) => (document) => {
    const place = locationOf(index, document);
    return isCompound(place) ? inTimeSlices((meter) => cellsInSteps(place, meter)) : undefined;
  },
  tuplesOf: (index) => (document) => {
    const place = locationOf(index, document);
    const cells = place === null ? undefined : cellsOf(place);
    return Array.isArray(cells) ? cells.map((number) => [number]) : [[null]];
  },
  check: (index) => (document) => {
    const place = locationOf(index, document);
    const fault = place === null ? undefined : isCompound(place) ? cellsOf(place) : tryPoint(place);
    if (fault instanceof NotAShape)
      throw themisError('INVALID_FIELD', {
        message: `geo index "${index.name}" needs a location or null in ${index.fields.join(' and ')}: ${fault.message}`,
        details: { index: index.name, fields: index.fields },
      });
  },
};

/** The numbers under which a location is indexed, or the reason why it is invalid. */
type Cells = number[] | NotAShape;

/** The results of `precompute`, by the identity of the location. */
const computed = new WeakMap<ValueObject, Cells>();

function cellsOf(place: Value): Cells {
  if (isCompound(place)) return runToCompletion(cellsInSteps(place, unmetered));
  const point = tryPoint(place);
  return point instanceof NotAShape ? point : [numberAt(point.centroid)];
}

function tryPoint(place: Value): GeoShape | NotAShape {
  try {
    return shapeOf(place);
  } catch (error) {
    if (error instanceof NotAShape) return error;
    throw error;
  }
}

function* cellsInSteps(place: ValueObject, meter: Meter): Steps<Cells> {
  let cells = computed.get(place);
  try {
    // With the margin, the cells also cover the shape as a `geometry`.
    cells ??= yield* numbersOf(yield* shapeInSteps(place, meter), meter, planarMarginOf(place));
  } catch (error) {
    if (!(error instanceof NotAShape)) throw error;
    cells = error;
  }
  computed.set(place, cells);
  return cells;
}

/** Returns the location of a document, or null if it has none. */
function locationOf({ paths }: IndexInfo, document: Value): Value {
  const values = paths.map(({ steps }) => valueAt(document, steps));
  if (values.includes(null)) return null;
  if (isObject(values[0]) && values[0]['type'] === 'Feature' && values[0]['geometry'] === null)
    return null;
  return values.length === 1 ? values[0]! : [values[1]!, values[0]!];
}

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}
