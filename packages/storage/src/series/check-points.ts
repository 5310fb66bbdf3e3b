import {
  isThemisError,
  makeObject,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import {
  instantMax,
  instantMin,
  keyBytesMax,
  themisError,
  tryFormatIso,
  tryParseDate,
  uuidOfPlainKey,
} from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo, mustPrefix } from '@themisdb/catalog';
import type { Points, SeriesWrite } from '../contract/series.ts';

/** Converts a point's time to milliseconds since 1970. @throws INVALID_POINT */
export function timeOf(given: Value): number {
  if (typeof given === 'number' && given >= secondsEnd && given <= instantMax)
    if (Math.floor(given) === given) return given;
  return unusualTimeOf(given);
}

function unusualTimeOf(given: Value): number {
  if (typeof given === 'string') {
    const parsed = tryParseDate(given);
    if (parsed !== undefined) return parsed;
    throw invalid(`time ${JSON.stringify(given.slice(0, 60))} is no ISO 8601 date`);
  }
  const time = typeof given === 'bigint' ? Number(given) : given;
  if (typeof time !== 'number')
    throw invalid(
      `time must be a number of milliseconds or an ISO 8601 date, not ${typeOf(given)}`,
    );
  if (looksLikeSeconds(time)) {
    const millis = Math.round(time * 1000);
    throw invalid(
      `time ${time} looks like seconds, and times are in milliseconds: ${millis} would be ${tryFormatIso(millis)}. Write "${tryFormatIso(Math.trunc(time))}" if that is what you mean`,
    );
  }
  if (!Number.isInteger(time)) throw invalid(`time ${time} is no whole number of milliseconds`);
  if (time >= instantMin && time <= instantMax) return time;
  throw invalid(
    `time ${time} is outside of the years 0 to 9999: times are in milliseconds, not in micro- or nanoseconds`,
  );
}

const secondsEnd = 10_000_000_000;

/**
 * Whether a time was probably given in seconds. As seconds, these values span the years 1980 to 2286; as
 * milliseconds, they would all fall in early 1970.
 */
export function looksLikeSeconds(time: number): boolean {
  return time >= 315_532_800 && time < secondsEnd;
}

/** @throws INVALID_POINT */
export function valueOf(given: Value): number {
  if (typeof given === 'number' && Number.isFinite(given)) return given;
  if (typeof given === 'bigint')
    throw invalid(`value ${given} has more than 53 bits; points hold 64-bit floats`);
  const shown = typeof given === 'number' ? String(given) : typeOf(given);
  throw invalid(
    `value must be a finite number, not ${shown}; leave the point out if there is none`,
  );
}

/** Returns the non-null tags, sorted by name. @throws INVALID_POINT */
export function tagsOf(given: ValueObject, except: ReadonlySet<string> = none): ValueObject {
  const tags = makeObject();
  for (const name of Object.keys(given).sort()) {
    if (except.has(name)) continue;
    const value = given[name]!;
    if (name === 'time' || name === 'value' || name.startsWith('_'))
      throw invalid(`${JSON.stringify(name)} cannot be the name of a tag`);
    if (value === null) continue;
    if (typeof value === 'object' || typeof value === 'bigint' || Number.isNaN(value))
      throw invalid(`tag ${JSON.stringify(name)} must be a string, a number or a boolean`);
    tags[name] = value;
  }
  return tags;
}

const none: ReadonlySet<string> = new Set();

/**
 * Returns the `_key` of a series: its tags as JSON, or a hash of the JSON if it is too long for a key.
 * @throws INVALID_SHARD_KEY
 */
export function seriesKeyOf(collection: CollectionInfo, tags: ValueObject): string {
  const prefix = collection.shardKey === undefined ? '' : `${mustPrefix(collection, tags)}:`;
  const text = prefix + JSON.stringify(tags);
  const isShort = text.length * 3 <= keyBytesMax || utf8Encode(text).length <= keyBytesMax;
  return isShort ? text : prefix + uuidOfPlainKey(collection.uuidNamespace, text);
}

/**
 * Validates and sorts the points at positions [from, to). If times are equal, the last point wins.
 * @throws INVALID_POINT, with the point's position in the details.
 */
export function pointsOf({ times, values }: SeriesWrite, from: number, to: number): Points {
  if (times.length !== values.length)
    throw invalid(`there are as many values as times, not ${values.length} and ${times.length}`);
  const sorted = { times: new Float64Array(to - from), values: new Float64Array(to - from) };
  let isSorted = true;
  let last = -Infinity;
  for (let i = from; i < to; i++) {
    try {
      const time = timeOf(times[i]!);
      sorted.times[i - from] = time;
      sorted.values[i - from] = valueOf(values[i]!);
      if (time <= last) isSorted = false;
      last = time;
    } catch (error) {
      throw atPoint(error, i);
    }
  }
  return isSorted ? sorted : inOrder(sorted);
}

export function inOrder({ times, values }: Points): Points {
  const order = Array.from(times.keys()).sort((a, b) => times[a]! - times[b]! || a - b);
  const kept = order.filter((at, i) => times[at] !== times[order[i + 1] ?? -1]);
  return {
    times: Float64Array.from(kept, (at) => times[at]!),
    values: Float64Array.from(kept, (at) => values[at]!),
  };
}

function atPoint(error: unknown, point: number): unknown {
  if (!isThemisError(error)) return error;
  return invalid(error.message, { point });
}

function typeOf(value: Value): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'an array' : `a ${typeof value}`;
}

function invalid(message: string, details?: { readonly point: number }): Error {
  return themisError('INVALID_POINT', { message, ...(details && { details }) });
}

/** @throws MODEL_MISMATCH */
export function mustHoldSeries(collection: CollectionInfo): CollectionInfo {
  if (collection.model === 'timeseries') return collection;
  throw themisError('MODEL_MISMATCH', {
    message: `collection "${shownNameOf(collection)}" has model ${collection.model}; points need a collection of model timeseries`,
  });
}

/** @throws MODEL_MISMATCH */
export function mustNotHoldSeries(collection: CollectionInfo): CollectionInfo {
  if (collection.model !== 'timeseries') return collection;
  throw themisError('MODEL_MISMATCH', {
    message: `collection "${shownNameOf(collection)}" holds time series, whose points are inserted and removed, not changed: insert a point at the same time to replace it`,
  });
}
