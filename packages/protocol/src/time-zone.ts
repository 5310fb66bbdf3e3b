import { LRUCache } from 'lru-cache';
import {
  daysFromCivil,
  millisPerDay,
  millisPerHour,
  millisPerMinute,
  millisPerSecond,
} from './date-math.ts';
import { themisError } from './errors.ts';

/**
 * An IANA time zone, backed by the JavaScript engine's database. It only formats given instants, and never reads the
 * current time or the machine's time zone.
 */
export class Zone {
  readonly name: string;
  readonly #formatter: Intl.DateTimeFormat | undefined;
  /**
   * A cache of UTC offsets. Time is divided into numbered spans of `spanMs`, and the map holds the
   * offset at the start of each span.
   */
  readonly #offsets = new Map<number, number>();
  /** For each span of `spanMs` in which the UTC offset is known to change, the instant of that change. */
  readonly #changes = new Map<number, number>();

  /** Without a formatter the zone is UTC. */
  constructor(name: string, formatter: Intl.DateTimeFormat | undefined) {
    this.name = name;
    this.#formatter = formatter;
  }

  /** Milliseconds that local time is ahead of UTC at an instant. */
  offset(instant: number): number {
    const span = Math.floor(Math.max(-dateMax, Math.min(dateMax, instant)) / spanMs);
    const [before, after] = [this.#offsetAtStart(span), this.#offsetAtStart(span + 1)];
    if (before === after) return before;
    let change = this.#changes.get(span);
    if (change === undefined) {
      change = this.#changeBetween(span * spanMs, (span + 1) * spanMs, before);
      this.#changes.set(span, change);
    }
    return instant < change ? before : after;
  }

  /**
   * The half-open period in which an instant's offset applies. A bound is undefined if there is no transition within a
   * century.
   */
  periodOf(instant: number): {
    readonly begin: number | undefined;
    readonly end: number | undefined;
  } {
    return { begin: this.#change(instant, -1), end: this.#change(instant, 1) };
  }

  #change(instant: number, direction: 1 | -1): number | undefined {
    const offset = this.offset(instant);
    const first = Math.floor(instant / spanMs) + (direction + 1) / 2;
    let same = instant;
    for (let span = first; Math.abs(span - first) < spansSearched; span += direction) {
      const start = span * spanMs;
      if (this.#offsetAtStart(span) !== offset) return this.#changeBetween(same, start, offset);
      same = start;
    }
    return undefined;
  }

  /** Finds the instant of the transition between two offsets. */
  #changeBetween(same: number, other: number, offset: number): number {
    let [low, high] = [Math.min(same, other), Math.max(same, other)];
    const sameIsLow = same < other;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if ((this.#read(middle) === offset) === sameIsLow) low = middle;
      else high = middle;
    }
    return high;
  }

  #offsetAtStart(span: number): number {
    let offset = this.#offsets.get(span);
    if (offset === undefined) {
      offset = this.#read(span * spanMs);
      if (this.#offsets.size >= spansMax)
        for (const map of [this.#offsets, this.#changes]) map.clear();
      this.#offsets.set(span, offset);
    }
    return offset;
  }

  #read(instant: number): number {
    if (this.#formatter === undefined) return 0;
    return localTime(this.#formatter, instant) - wholeSeconds(instant);
  }
}

// Offsets are cached per span, because the formatter is slow. No offset changes twice within one span.
const spanMs = 10 * millisPerDay;
/** A limit just below the largest instant that the formatter accepts. */
const dateMax = 8e15;
const spansMax = 20_000;
const spansSearched = 3_700;

/** Work of finding an offset, in units of `EvaluationContext.work`. */
export const zoneUnits = 100;

const zonesMax = 64;
const zones = new LRUCache<string, Zone>({ max: zonesMax });

/** Throws AQL_INVALID_ARGUMENT for a name the engine does not know. */
export function mustZone(name: string): Zone {
  let zone = zones.get(name);
  if (zone === undefined) {
    zone = makeZone(name);
    zones.set(name, zone);
  }
  return zone;
}

function makeZone(name: string): Zone {
  if (name === 'UTC') return new Zone(name, undefined);
  const formatter = tryFormatter(name);
  if (formatter !== undefined) return new Zone(name, formatter);
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `There is no time zone ${JSON.stringify(name.slice(0, 80))}: use an IANA name such as "Europe/Berlin".`,
    details: { timezone: name.slice(0, 80) },
  });
}

function wholeSeconds(instant: number): number {
  return Math.floor(instant / millisPerSecond) * millisPerSecond;
}

function tryFormatter(name: string): Intl.DateTimeFormat | undefined {
  // Some JavaScript engines accept offsets such as +01:00 as zone names, but AQL does not.
  if (!/^[A-Za-z][A-Za-z0-9_+\-/]*$/.test(name)) return undefined;
  try {
    return new Intl.DateTimeFormat('en-US', {
      timeZone: name,
      calendar: 'gregory',
      numberingSystem: 'latn',
      hourCycle: 'h23',
      era: 'short',
      year: 'numeric',
      month: 'numeric',
      day: 'numeric',
      hour: 'numeric',
      minute: 'numeric',
      second: 'numeric',
    });
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Returns the local time of an instant, to the second, expressed as if it were a UTC timestamp. */
function localTime(formatter: Intl.DateTimeFormat, instant: number): number {
  const fields = new Map<string, string>();
  for (const { type, value } of formatter.formatToParts(instant)) fields.set(type, value);
  const field = (name: string): number => Number(fields.get(name));
  const beforeChrist = fields.get('era')!.startsWith('B');
  const year = beforeChrist ? 1 - field('year') : field('year');
  return (
    daysFromCivil({ year, month: field('month'), day: field('day') }) * millisPerDay +
    field('hour') * millisPerHour +
    field('minute') * millisPerMinute +
    field('second') * millisPerSecond
  );
}

export function toLocal(instant: number, zone: Zone): number {
  return instant + zone.offset(instant);
}

/**
 * Converts a local time to an instant. A local time occurs twice when the clocks are set back. In that
 * case, the result is the instant with the same UTC offset as `near` or, without `near`, the earlier
 * instant. A local time that is skipped when the clocks go forward is read with the offset before the
 * change.
 */
export function toUtc(local: number, zone: Zone, near?: number): number {
  if (near !== undefined) {
    const offset = zone.offset(near);
    if (zone.offset(local - offset) === offset) return local - offset;
  }
  // Offsets are always less than a day, and transitions are more than two days apart.
  const before = zone.offset(local - millisPerDay);
  const after = zone.offset(local + millisPerDay);
  const early = local - before;
  if (zone.offset(early) === before) return early;
  const late = local - after;
  return zone.offset(late) === after ? late : early;
}

let names: readonly string[] | undefined;

export function zoneNames(): readonly string[] {
  names ??= [...new Set([...Intl.supportedValuesOf('timeZone'), 'UTC'])].sort();
  return names;
}
