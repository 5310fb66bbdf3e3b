import { isObject, objectFrom, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { parseAttributePath, valueAt, type IndexInfo } from '@themisdb/storage';
import type { PlannedIndexKind } from '../contract/index-planner.ts';
import { numbersOf } from './cells.ts';
import { geoPlanner } from './geo-planner.ts';
import { shapeOf, tryShape } from './geo-shape.ts';
import { NotAShape } from './not-a-shape.ts';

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
  tuplesOf: (index) => (document) => {
    const shape = tryShape(locationOf(index, document));
    return shape === undefined ? [[null]] : numbersOf(shape).map((number) => [number]);
  },
  check: (index) => (document) => {
    const place = locationOf(index, document);
    try {
      if (place !== null) shapeOf(place);
    } catch (error) {
      if (!(error instanceof NotAShape)) throw error;
      throw themisError('INVALID_FIELD', {
        message: `geo index "${index.name}" needs a location or null in ${index.fields.join(' and ')}: ${error.message}`,
        details: { index: index.name, fields: index.fields },
      });
    }
  },
};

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
