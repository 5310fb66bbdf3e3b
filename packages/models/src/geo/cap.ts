import { isArray, type Value, type ValueObject, unmetered } from '@themisdb/base';
import { tolerance } from './arc.ts';
import { sideOf, type Positions } from './geo-polygon.ts';
import { geometriesOf, isCompound, shapeOf } from './geo-shape.ts';
import { NotAShape } from './not-a-shape.ts';
import { planarMarginOf } from './planar.ts';
import { vectorOf } from './positions.ts';
import { angle, normalized, type Vector } from './vector.ts';

/** The points of the sphere within an angle of a centre. Only the cap of a point has the radius 0. */
export interface Cap {
  readonly centre: Vector;
  readonly radius: number;
}

/** An angle that makes up for rounding, and for points that count as the same. */
export const slack: number = 10 * tolerance;

const wholeEarth: Cap = { centre: [0, 0, 1], radius: Math.PI };
/** A cap up to a hemisphere is convex, so it holds the edges, the inside and the centroid of the vertices in it. */
const convexRadiusMax = 1.5;

/** Each search scores the writes that the index does not have yet, and storage gives it the same objects for a large shape. */
const known = new WeakMap<ValueObject, Cap>();

/**
 * Returns a cap around a location, whether its edges are arcs or straight on a map, or undefined if the value has no
 * positions. It reads only these, which takes much less time than to parse the shape.
 */
export function capOf(place: Value): Cap | undefined {
  if (place === null) return undefined;
  try {
    if (!isCompound(place)) return { centre: shapeOf(place).centroid, radius: 0 };
    if (!known.has(place)) known.set(place, capOfShape(place));
    return known.get(place);
  } catch (error) {
    if (error instanceof NotAShape) return undefined;
    throw error;
  }
}

function capOfShape(shape: ValueObject): Cap {
  const paths = geometriesOf(shape, unmetered).flatMap((each) => pathsIn(each['coordinates']));
  const { centre, radius } = capOfVertices(paths);
  if (paths.some((path) => sideOf(path as Positions) === 'larger')) return wholeEarth;
  const widened = radius + planarMarginOf(shape);
  return widened < convexRadiusMax ? { centre, radius: widened } : wholeEarth;
}

/** Like `capAround`. It cannot yield, so it keeps no object for each of up to 100,000 vertices. */
function capOfVertices(paths: readonly (readonly Value[])[]): Cap {
  const vertices = new Float64Array(3 * paths.reduce((count, path) => count + path.length, 0));
  const low = [Infinity, Infinity, Infinity];
  const high = [-Infinity, -Infinity, -Infinity];
  let length = 0;
  for (const path of paths) {
    for (const position of path) {
      const vertex = vectorOf(position);
      for (let axis = 0; axis < 3; axis++) {
        vertices[length++] = vertex[axis]!;
        low[axis] = Math.min(low[axis]!, vertex[axis]!);
        high[axis] = Math.max(high[axis]!, vertex[axis]!);
      }
    }
  }
  const middle = (axis: number): number => (low[axis]! + high[axis]!) / 2;
  const centre = normalized([middle(0), middle(1), middle(2)]) ?? wholeEarth.centre;
  let radius = 0;
  for (let at = 0; at < length; at += 3)
    radius = Math.max(radius, angle(centre, [vertices[at]!, vertices[at + 1]!, vertices[at + 2]!]));
  return { centre, radius: radius + slack };
}

/** Returns the lists of positions in GeoJSON's `coordinates`. */
function pathsIn(coordinates: Value | undefined): (readonly Value[])[] {
  if (!isArray(coordinates)) return [];
  if (!isArray(coordinates[0])) return [[coordinates]];
  return isArray(coordinates[0][0]) ? coordinates.flatMap(pathsIn) : [coordinates];
}

/** Returns a cap that holds all others. Its centre is that of the box around theirs. */
export function capAround(caps: readonly Cap[]): Cap {
  const middle = (axis: 0 | 1 | 2): number => {
    let low = Infinity;
    let high = -Infinity;
    for (const { centre } of caps) {
      low = Math.min(low, centre[axis]);
      high = Math.max(high, centre[axis]);
    }
    return (low + high) / 2;
  };
  const centre = normalized([middle(0), middle(1), middle(2)]) ?? wholeEarth.centre;
  let radius = 0;
  for (const each of caps) radius = Math.max(radius, angle(centre, each.centre) + each.radius);
  return { centre, radius: radius + slack };
}
