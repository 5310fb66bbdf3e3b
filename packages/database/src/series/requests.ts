import {
  hasCode,
  isObject,
  objectFrom,
  type TimeSlice,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import {
  bucketSizeOf,
  isSeriesFunction,
  mustZone,
  seriesFunctions,
  toUtc,
  type AggregateRequest,
  type SeriesFunction,
  type Zone,
} from '@themisdb/models';
import {
  isLocalDate,
  stringifyJson,
  themisError,
  type SeriesAggregateRequest,
  type SeriesPlaceBody,
  type SeriesPutRequest,
} from '@themisdb/protocol';
import { pointTime, type PointRange, type SeriesWrite } from '@themisdb/storage';

/** The position of a point in the request, for error messages. */
export interface PointPosition {
  readonly series?: number;
  readonly point: number;
}

/** The series that a request writes, with a mapping back to positions in the request. */
export interface Writes {
  readonly series: readonly SeriesWrite[];
  position(series: number, point: number): PointPosition;
  /** The position of a series' tags in the request. */
  positionOfSeries(series: number): Partial<PointPosition>;
}

/** @throws INVALID_FIELD unless the request has exactly one of `series` and `points`. */
export async function writesOf(
  { series, points }: SeriesPutRequest,
  slice: TimeSlice,
): Promise<Writes> {
  if ((series === undefined) === (points === undefined))
    throw themisError('INVALID_FIELD', {
      message:
        'a request has either "series" (columns) or "points" (one object each), and not both',
      details: { path: [series === undefined ? 'points' : 'series'] },
    });
  if (series !== undefined) {
    return {
      series: series.map(({ tags = {}, times, values }) => ({
        tags: objectFrom(tags),
        times,
        values,
      })),
      position: (at, point) => ({ series: at, point }),
      positionOfSeries: (at) => ({ series: at }),
    };
  }
  return writesOfPoints(points!, slice);
}

async function writesOfPoints(
  points: NonNullable<SeriesPutRequest['points']>,
  slice: TimeSlice,
): Promise<Writes> {
  const groups = new Map<string, { write: SeriesWrite; positions: number[] }>();
  for (const [position, point] of points.entries()) {
    const { tags, time, value } = mustBePoint(point as unknown as Value, position);
    const name = stringifyJson(tags);
    let group = groups.get(name);
    if (group === undefined) {
      group = { write: { tags, times: [], values: [] }, positions: [] };
      groups.set(name, group);
    }
    (group.write.times as Value[]).push(time);
    (group.write.values as Value[]).push(value);
    group.positions.push(position);
    if (position % 1000 === 999) await slice.next();
  }
  const all = [...groups.values()];
  return {
    series: all.map(({ write }) => write),
    position: (series, point) => ({ point: all[series]!.positions[point]! }),
    positionOfSeries: (series) => ({ point: all[series]!.positions[0]! }),
  };
}

const shapeOfPoint = 'a point is {"tags": {"host": "a1"}, "time": 1765983600000, "value": 12.5}';

/** Checks the shape of a point; storage validates its time and value. @throws INVALID_POINT */
function mustBePoint(
  given: Value,
  point: number,
): { readonly tags: ValueObject; readonly time: Value; readonly value: Value } {
  const refuse = (why: string): Error =>
    themisError('INVALID_POINT', {
      message: `point ${point}: ${why}; ${shapeOfPoint}`,
      details: { point },
    });
  if (!isObject(given)) throw refuse('it is not an object');
  for (const name of Object.keys(given)) {
    if (name === 'tags' || name === 'time' || name === 'value') continue;
    throw refuse(`${JSON.stringify(name.slice(0, 60))} is not a field of a point`);
  }
  const { tags = objectFrom({}), time, value } = given;
  if (!isObject(tags)) throw refuse('"tags" must be an object');
  if (time === undefined || value === undefined)
    throw refuse(`"${time === undefined ? 'time' : 'value'}" is missing`);
  return { tags, time, value };
}

/** @throws INVALID_POINT for an invalid time, or INVALID_FIELD if the range ends before it begins. */
export function rangeOf({ from, to }: SeriesPlaceBody, zone?: Zone): PointRange {
  const [first, end] = [from, to].map((given) => {
    if (given === undefined) return undefined;
    const isLocal = zone !== undefined && typeof given === 'string' && isLocalDate(given);
    return isLocal ? toUtc(pointTime(given), zone) : pointTime(given);
  });
  if (first !== undefined && end !== undefined && end < first)
    throw invalid('to', `the range ends (${to}) before it begins (${from})`);
  // The request's end is exclusive, but the end of a `PointRange` is inclusive.
  return { from: first, to: end === undefined ? undefined : end - 1 };
}

/** @throws INVALID_FIELD for an unknown function or time zone, or an invalid bucket size. */
export function aggregateOf(request: SeriesAggregateRequest): Omit<AggregateRequest, 'bucketsMax'> {
  const { every, functions, fill = 'none' } = request;
  const unknown = functions.find((name) => !isSeriesFunction(name));
  if (unknown !== undefined)
    throw invalid(
      'functions',
      `${JSON.stringify(unknown.slice(0, 40))} is not a known function; use ${seriesFunctions.join(', ')}, or a percentile such as p99`,
    );
  const size = every === undefined ? undefined : bucketSizeOf(every);
  if (every !== undefined && size === undefined)
    throw invalid(
      'every',
      `${JSON.stringify(every)} is not a valid bucket size; use an ISO 8601 duration such as "PT5M", "P1D" or "P1M"`,
    );
  const zone = request.timezone === undefined ? undefined : zoneOf(request.timezone);
  const { from, to } = rangeOf(request, zone);
  return {
    size,
    zone,
    functions: functions as readonly SeriesFunction[],
    fill,
    from,
    to: to === undefined ? undefined : to + 1,
  };
}

function zoneOf(name: string): Zone {
  try {
    return mustZone(name);
  } catch (error) {
    throw hasCode(error, 'AQL_INVALID_ARGUMENT') ? invalid('timezone', error.message) : error;
  }
}

function invalid(field: string, why: string): Error {
  return themisError('INVALID_FIELD', { message: `${field}: ${why}`, details: { path: [field] } });
}
