// A packed tree of caps. Level 0 has a cap for each location, in the order of a k-d tree, so that neighbours in the list are
// neighbours on earth. Cap number n of a higher level holds the caps 16n to 16n + 15 of the level below. The top level has
// at most 16 caps.
import type { Meter, Steps } from '@themisdb/base';
import { capAround, type Cap } from './cap.ts';

export const fanOut = 16;

/** Caps one after the other, each as `capWidth` numbers: its centre, its radius, and an id. */
export type Caps = Float64Array;
export const capWidth = 5;

export function countOf(caps: Caps): number {
  return caps.length / capWidth;
}

export function capAt(caps: Caps, n: number): Cap {
  const at = n * capWidth;
  return { centre: [caps[at]!, caps[at + 1]!, caps[at + 2]!], radius: caps[at + 3]! };
}

/** On level 0, this is the slot of the location. On the others, it is the number of the cap. */
export function idAt(caps: Caps, n: number): number {
  return caps[n * capWidth + 4]!;
}

export function putCap(caps: Caps, n: number, { centre, radius }: Cap, id: number): void {
  const at = n * capWidth;
  caps[at] = centre[0];
  caps[at + 1] = centre[1];
  caps[at + 2] = centre[2];
  caps[at + 3] = radius;
  caps[at + 4] = id;
}

/** Returns a view of up to `count` caps. */
export function someCaps(caps: Caps, first: number, count: number): Caps {
  return caps.subarray(first * capWidth, (first + count) * capWidth);
}

/** Reorders the caps of some locations, and returns the levels of their tree. */
export function* levelsOf(locations: Caps, meter: Meter): Steps<Caps[]> {
  yield* arrange(locations, meter);
  const levels = [locations];
  for (let below = locations; countOf(below) > fanOut; below = levels.at(-1)!) {
    const level = new Float64Array(Math.ceil(countOf(below) / fanOut) * capWidth);
    for (let n = 0; n < countOf(level); n++) {
      const children = someCaps(below, n * fanOut, fanOut);
      const caps = Array.from({ length: countOf(children) }, (_, i) => capAt(children, i));
      putCap(level, n, capAround(caps), n);
      if (meter.work(10 * fanOut)) yield;
    }
    levels.push(level);
  }
  return levels;
}

/** Divides caps along their widest axis, again and again. The first part is a power of two, so that it fills whole nodes. */
function* arrange(all: Caps, meter: Meter): Steps<void> {
  const open = [all];
  for (let caps = open.pop(); caps !== undefined; caps = open.pop()) {
    const count = countOf(caps);
    if (count <= fanOut) continue;
    const middle = 2 ** (31 - Math.clz32(count - 1));
    yield* select(caps, middle, widestAxis(caps), meter);
    open.push(someCaps(caps, 0, middle), someCaps(caps, middle, count));
  }
}

/** A sample of this many caps decides about an axis. */
const sampleSize = 64;

function widestAxis(caps: Caps): number {
  const stride = capWidth * Math.ceil(countOf(caps) / sampleSize);
  const widths = [0, 1, 2].map((axis) => {
    let low = Infinity;
    let high = -Infinity;
    for (let at = axis; at < caps.length; at += stride) {
      low = Math.min(low, caps[at]!);
      high = Math.max(high, caps[at]!);
    }
    return high - low;
  });
  return widths.indexOf(Math.max(...widths));
}

/** Moves the `count` caps that are lowest on an axis to the front, by Hoare's selection. */
function* select(caps: Caps, count: number, axis: number, meter: Meter): Steps<void> {
  let first = 0;
  let last = countOf(caps) - 1;
  for (let round = 1; first < last; round++) {
    // The position of the pivot varies, so that no usual order of the caps is a bad one.
    const share = (round * Math.SQRT2) % 1;
    const pivot = caps[(first + Math.floor(share * (last - first))) * capWidth + axis]!;
    const units = last - first;
    let low = first;
    let high = last;
    while (low <= high) {
      while (caps[low * capWidth + axis]! < pivot) low++;
      while (caps[high * capWidth + axis]! > pivot) high--;
      if (low <= high) swap(caps, low++, high--);
    }
    if (high < count) first = low;
    if (count < low) last = high;
    if (meter.work(units)) yield;
  }
}

function swap(caps: Caps, a: number, b: number): void {
  for (let i = 0; i < capWidth; i++) {
    const number = caps[a * capWidth + i]!;
    caps[a * capWidth + i] = caps[b * capWidth + i]!;
    caps[b * capWidth + i] = number;
  }
}
