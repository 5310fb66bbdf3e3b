import { objectFrom, type Value, StepMeter } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import { valueAt } from '@themisdb/storage';
import type { PlannedIndexKind } from '../contract/index-planner.ts';
import { geoPlanner } from './geo-planner.ts';
import { geoSegments, locationOf } from './geo-segments.ts';
import { isCompound, shapeOf, tryShapeInSteps } from './geo-shape.ts';
import { NotAShape } from './not-a-shape.ts';

/**
 * A geo index over one attribute with GeoJSON or `[longitude, latitude]`, or over two with latitude and
 * longitude. It also lists the entities without a location, so that it covers every entity.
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
  segments: geoSegments,
  // A parsed shape is cached, and so is the reason why it is invalid.
  precompute: (index) => (document) => {
    const place = locationIn(index, document);
    return isCompound(place) ? tryShapeInSteps(place, new StepMeter()) : undefined;
  },
  check: (index) => (document) => {
    const place = locationIn(index, document);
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

function locationIn(index: IndexInfo, document: Value): Value {
  return locationOf(index, ({ steps }) => valueAt(document, steps));
}

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}
