import type { Value, ValueObject, Meter, Steps } from '@themisdb/base';
import { mayTouch } from './arc-tree.ts';
import { capOf, slack, type Cap } from './cap.ts';
import { isCompound, shapeAt, tryShapeInSteps, type GeoShape } from './geo-shape.ts';
import { centroidDistance, distance } from './measure.ts';
import { planarMarginOf } from './planar.ts';
import { isInside } from './relate.ts';
import { SharedSteps } from './shared-steps.ts';
import { angle, earthRadius } from './vector.ts';

/** What a query says about the locations in a cap. */
export interface Match {
  /** A lower bound of their ranks. */
  readonly rank: number;
  /** See `GeoQuery`. */
  readonly isSettled: boolean;
}

/** A query is prepared once for all segments and shards. */
const prepared = new WeakMap<ValueObject, SharedSteps<GeoQuery>>();

/**
 * The query of a geo index. It is sent as an object with these members:
 *
 * - `nearest`: find the records in order of their distance from this location.
 * - `shape`: if there is no `nearest`, find the records that intersect this shape, or are within `metres` of it.
 * - `planar`: the edges of `shape` are straight on a map.
 * - `metres`: the maximum distance.
 * - `sureMetres`: the distance below which a point is settled. Default: `metres`.
 * - `byOutline`: measure distances between the nearest points of shapes, instead of between their centroids.
 * - `withNull`: also find the records that have no location. `nearest` without `metres` always does.
 * - `nullsLast`: with `nearest`, those records come last instead of first.
 *
 * It may find further records, which the query's filters remove. If its own location is invalid, it finds all.
 *
 * The *rank* of a record is its distance in metres, or 0 if no order is wanted. Its score is the negative rank.
 *
 * A hit is *settled* only if it is a point, and one of these holds:
 *
 * - The query measures from a point, and the hit is nearer than `metres` and `sureMetres`. If ranks are distances, that of
 *   the hit is then exactly `centroidDistance`.
 * - The query is for a `shape` alone, and the hit is inside one of its polygons, but not on the outline.
 */
export class GeoQuery {
  /** The rank of the records without a location, or undefined if they do not match. */
  readonly rankOfNull: number | undefined;
  /** Whether ranks are distances. */
  readonly isOrdered: boolean;
  readonly #target: GeoShape | undefined;
  readonly #byOutline: boolean;
  /** It holds the points from which distances are measured. */
  readonly #cap: Cap;
  /** The greatest angle between the target and a match. */
  readonly #reach: number;
  /** A point that is nearer is settled. */
  readonly #sureMetres: number;
  readonly #settlesInside: boolean;

  static of(given: ValueObject, meter: Meter): Steps<GeoQuery> {
    let shared = prepared.get(given);
    if (shared === undefined)
      prepared.set(given, (shared = new SharedSteps(GeoQuery.#prepare(given, meter))));
    return shared.result();
  }

  static *#prepare(given: ValueObject, meter: Meter): Steps<GeoQuery> {
    const place = given['nearest'] ?? given['shape'] ?? null;
    return new GeoQuery(given, place, yield* tryShapeInSteps(place, meter));
  }

  private constructor(given: ValueObject, place: Value, target: GeoShape | undefined) {
    const { nearest, planar, metres, byOutline, withNull, nullsLast } = given;
    const isTouching = nearest === undefined && metres === undefined;
    const isUnbounded = target === undefined || (!isTouching && typeof metres !== 'number');
    this.#target = target;
    this.isOrdered = nearest !== undefined && target !== undefined;
    this.#byOutline = isTouching || byOutline === true;
    this.#cap =
      target !== undefined && this.#byOutline
        ? capOf(place)!
        : { centre: target?.centroid ?? [0, 0, 1], radius: 0 };
    if (isUnbounded) this.#reach = Infinity;
    else if (typeof metres === 'number') this.#reach = metres / earthRadius + slack;
    else this.#reach = (planar === true ? planarMarginOf(place) : 0) + slack;
    const { metres: most = Infinity, sureMetres = most } = given;
    const isFromPoint = target !== undefined && !isTouching && !isCompound(place);
    const areNumbers = typeof most === 'number' && typeof sureMetres === 'number';
    this.#sureMetres = isFromPoint && areNumbers ? Math.min(most, sureMetres) : 0;
    this.#settlesInside = isTouching && planar !== true;
    const orderedRank = nullsLast === true ? Number.MAX_VALUE : -1;
    if (isUnbounded || withNull === true) this.rankOfNull = this.isOrdered ? orderedRank : 0;
  }

  /** Whether `closeMatch` can improve on `roughMatch`. */
  get hasOutline(): boolean {
    return this.#cap.radius > 0;
  }

  /** Returns undefined if nothing in a cap can match. The rank of a point is exact, unless the query `hasOutline`. */
  roughMatch({ centre, radius }: Cap): Match | undefined {
    const gap = angle(this.#cap.centre, centre) - this.#cap.radius - radius;
    if (gap > this.#reach) return undefined;
    const metres = Math.max(0, gap) * earthRadius;
    const isSettled = radius === 0 && metres < this.#sureMetres;
    return { rank: this.isOrdered ? metres : 0, isSettled };
  }

  /** Like `roughMatch`, but measures from the target itself. If ranks are distances, it is exact for a point. */
  *closeMatch(cap: Cap, meter: Meter): Steps<Match | undefined> {
    if (!this.isOrdered) return yield* this.#unorderedMatch(cap, meter);
    const { centre, radius } = cap;
    const metres = yield* distance(this.#target!, shapeAt(centre), 'sphere', meter);
    if (metres > (this.#reach + radius) * earthRadius) return undefined;
    return { rank: Math.max(0, metres - radius * earthRadius), isSettled: false };
  }

  *#unorderedMatch({ centre, radius }: Cap, meter: Meter): Steps<Match | undefined> {
    const target = this.#target!;
    // The tests cannot yield, and `meter` would tell only them that its slice has ended.
    let units = 0;
    const tally = {
      work(more: number): boolean {
        units += more;
        return false;
      },
    };
    // A chord is shorter than its angle, so this ball holds all points within reach.
    const isAtOutline = mayTouch(target.outline, { centre, radius: this.#reach + radius }, tally);
    const isNear = isAtOutline || isInside(target, centre, tally);
    if (meter.work(units)) yield;
    const isSettled = radius === 0 && !isAtOutline && this.#settlesInside;
    return isNear ? { rank: 0, isSettled } : undefined;
  }

  /** Returns the rank of a location, or undefined if it cannot match. */
  *rankOf(place: Value, meter: Meter): Steps<number | undefined> {
    if (!this.isOrdered) {
      const cap = capOf(place);
      return cap === undefined ? this.rankOfNull : this.roughMatch(cap)?.rank;
    }
    const shape = place === null ? undefined : yield* tryShapeInSteps(place, meter);
    if (shape === undefined) return this.rankOfNull;
    return this.#byOutline
      ? yield* distance(this.#target!, shape, 'sphere', meter)
      : centroidDistance(this.#target!, shape);
  }
}
