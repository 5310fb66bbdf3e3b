import { ByteReader, ByteWriter, crc32c, ShortBytes } from '@themisdb/base';
import { getU32, setU32 } from '../format/codec/integers.ts';
import type { Points, PointTotals } from '../contract/series.ts';
import { readIntegers, writeIntegers } from './integer-column.ts';
import { positionOf } from './points.ts';
import { addPoints, emptyTotals, counterIncrease } from './totals.ts';
import { readValues, writeValues } from './value-column.ts';

/**
 * A summary holds the aggregates of a chunk's points, in time buckets of a few hundred points. It is
 * stored inside the chunk, so it is never stale. Format: `[crc32c u32][count varint]`, then columns of
 * counts; first and last times; minimum, maximum, first and last values; sums; their rounding errors;
 * and increases.
 */
const minute = 60_000;
const lengths = [1, 5, 15, 60, 6 * 60, 24 * 60].map((minutes) => minutes * minute);
const pointsTogether = 128;

/** Returns undefined if a summary would save little space, or if the sums would overflow. */
export function encodeSummary(points: Points): Uint8Array | undefined {
  const { length: count } = points.times;
  const [first, last] = [points.times[0]!, points.times[count - 1]!];
  const most = count / pointsTogether;
  const length = lengths.find((ms) => Math.floor(last / ms) - Math.floor(first / ms) < most);
  if (length === undefined) return undefined;
  const parts = addUp(points, length);
  if (parts.some(({ sum }) => !Number.isFinite(sum))) return undefined;
  const out = new ByteWriter(256);
  out.u32(0);
  out.varint(parts.length);
  const column = (valuesOf: (part: PointTotals) => readonly number[]): Float64Array =>
    Float64Array.from(parts.flatMap(valuesOf));
  const columns = [
    column(({ min, max, first: from, last: to }) => [min, max, from, to]),
    column(({ sum, lost }) => [sum + lost]),
    column(({ sum, lost }) => [Math.fround(sum - (sum + lost) + lost)]),
    column(({ increase }) => [increase]),
  ];
  const counts = column((part) => [part.count]);
  const times = column(({ firstTime, lastTime }) => [firstTime, lastTime]);
  writeIntegers(out, counts);
  writeIntegers(out, times);
  for (const each of columns) writeValues(out, each);
  const bytes = out.slice();
  setU32(bytes, 0, crc32c(bytes, 4));
  return bytes;
}

/** Reused buffers: allocating a summary's columns takes longer than decoding them. */
const columnsByCount: (readonly Float64Array[] | undefined)[] = [];

/** @throws ShortBytes if the summary is damaged. */
export function decodeSummary(bytes: Uint8Array): readonly PointTotals[] {
  if (bytes.length < 5 || getU32(bytes, 0) !== crc32c(bytes, 4)) throw new ShortBytes();
  const reader = new ByteReader(bytes.subarray(4));
  const count = reader.varint();
  const columns = (columnsByCount[count] ??= [1, 2, 4, 1, 1, 1].map(
    (each) => new Float64Array(each * count),
  ));
  const counts = readIntegers(reader, columns[0]!);
  const times = readIntegers(reader, columns[1]!);
  const values = readValues(reader, columns[2]!);
  const sums = readValues(reader, columns[3]!);
  const lost = readValues(reader, columns[4]!);
  const increases = readValues(reader, columns[5]!);
  const parts: PointTotals[] = [];
  for (let i = 0; i < count; i++)
    parts.push({
      count: counts[i]!,
      sum: sums[i]!,
      lost: lost[i]!,
      min: values[4 * i]!,
      max: values[4 * i + 1]!,
      firstTime: times[2 * i]!,
      first: values[4 * i + 2]!,
      lastTime: times[2 * i + 1]!,
      last: values[4 * i + 3]!,
      increase: increases[i]!,
    });
  return parts;
}

function addUp(points: Points, length: number): readonly PointTotals[] {
  const { times, values } = points;
  const parts: PointTotals[] = [];
  for (let from = 0; from < times.length;) {
    const to = positionOf(points, (Math.floor(times[from]! / length) + 1) * length);
    const part = emptyTotals();
    addPoints(part, points, from, to);
    // With fractional values, the sum would depend on the order of addition.
    const rise = counterIncrease(values, [from, to], undefined);
    const isExact = Number.isSafeInteger(rise) && values.subarray(from, to).every(Number.isInteger);
    part.increase = isExact ? rise : NaN;
    parts.push(part);
    from = to;
  }
  return parts;
}
