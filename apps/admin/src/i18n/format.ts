import { useMemo } from 'react';
import { useLanguage, type Language } from './language.ts';

/** Formats numbers, sizes, durations and times in the user's language. */
export interface Format {
  number(value: number | bigint, digits?: number): string;
  /** Keeps all digits. A very small or large number gets an exponent. */
  exact(value: number | bigint): string;
  /** Has enough digits to tell apart the values of a chart, whose largest and smallest differ by `span`. */
  measure(value: number, span: number): string;
  /** A compact form for narrow spaces: 231 k, 1.7 M. */
  short(value: number): string;
  /** Formats a fraction from 0 to 1 as a percentage. */
  percent(share: number): string;
  bytes(value: number): string;
  /** Formats a duration given in milliseconds, such as `14 ms`, `2.1 s` or `3 min`. */
  duration(ms: number): string;
  time(date: Date, hasSeconds?: boolean): string;
  date(date: Date): string;
  dateTime(date: Date, hasSeconds?: boolean): string;
  /**
   * Formats a label for a time axis that spans `spanMs`. If `isWhole` is true, the label includes the day, the
   * year and any time of day. Days are shown in UTC, because time buckets are computed in UTC.
   */
  axisTime(date: Date, spanMs: number, isWhole?: boolean): string;
  /** Formats a relative time, such as `12 min ago` or `in 9 days`. */
  ago(date: Date, now?: number): string;
}

export const dayMs = 86_400_000;
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

function makeFormat(language: Language): Format {
  const locale = language === 'de' ? 'de-DE' : 'en-GB';
  // Cache the formatters: they are expensive to create, and a grid formats thousands of cells.
  const formats = new Map<number, Intl.NumberFormat>();
  const number = (value: number | bigint, digits = 0): string => {
    let made = formats.get(digits);
    if (made === undefined) {
      made = new Intl.NumberFormat(locale, { maximumFractionDigits: digits });
      formats.set(digits, made);
    }
    return made.format(value);
  };
  return {
    number,
    exact(value) {
      const size = Math.abs(Number(value));
      const isPlain = typeof value === 'bigint' || size === 0 || (size >= 1e-4 && size < 1e21);
      return isPlain ? number(value, 20) : String(value).replace('.', number(0.5, 1)[1]!);
    },
    measure(value, span) {
      const size = Math.abs(value);
      const scale = Math.min(span || size, size);
      if (scale >= 1e6) return `${number(value / 1e6, 2)} M`;
      if (scale >= 1e5) return `${number(value / 1000)} k`;
      if (size < 1e-4) return this.exact(Number(value.toPrecision(3)));
      return number(value, Math.min(20, Math.max(0, 2 - Math.floor(Math.log10(scale)))));
    },
    short(value) {
      if (value < 100_000) return number(value);
      return value < 1_000_000 ? `${number(value / 1000)} k` : `${number(value / 1_000_000, 1)} M`;
    },
    percent: (share) => `${number(100 * share, share < 0.1 ? 1 : 0)} %`,
    bytes(value) {
      const step = value < 1 ? 0 : Math.min(4, Math.floor(Math.log2(value) / 10));
      const scaled = value / 1024 ** step;
      return `${number(scaled, scaled < 10 && step > 0 ? 1 : 0)} ${units[step]}`;
    },
    duration(ms) {
      if (ms < 1) return `< 1 ms`;
      if (ms < 1000) return `${number(ms)} ms`;
      if (ms < 100_000) return `${number(ms / 1000, ms < 10_000 ? 1 : 0)} s`;
      if (ms < 7_200_000) return `${number(ms / 60_000)} min`;
      return ms < 2 * dayMs ? `${number(ms / 3_600_000)} h` : `${number(ms / dayMs, 1)} d`;
    },
    time: (date, hasSeconds = false) =>
      date.toLocaleTimeString(locale, {
        hour: '2-digit',
        minute: '2-digit',
        ...(hasSeconds && { second: '2-digit' }),
      }),
    axisTime(date, spanMs, isWhole = false) {
      if (spanMs < 2 * dayMs)
        return isWhole
          ? this.dateTime(date, date.getSeconds() > 0)
          : this.time(date, spanMs < 600_000);
      if (isWhole && date.getTime() % dayMs !== 0)
        return `${date.toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'short', timeZone: 'UTC' })} UTC`;
      return date.toLocaleDateString(locale, {
        timeZone: 'UTC',
        month: 'short',
        ...((isWhole || spanMs < 300 * dayMs) && { day: 'numeric' }),
        ...((isWhole || spanMs >= 300 * dayMs) && { year: 'numeric' }),
      });
    },
    date: (date) => date.toLocaleDateString(locale, { dateStyle: 'medium' }),
    dateTime: (date, hasSeconds = false) =>
      date.toLocaleString(locale, {
        dateStyle: 'medium',
        timeStyle: hasSeconds ? 'medium' : 'short',
      }),
    ago(date, now = Date.now()) {
      const relative = new Intl.RelativeTimeFormat(locale, { numeric: 'auto', style: 'short' });
      const seconds = (date.getTime() - now) / 1000;
      if (Math.abs(seconds) < 60) return relative.format(Math.round(seconds), 'second');
      if (Math.abs(seconds) < 3600) return relative.format(Math.round(seconds / 60), 'minute');
      return Math.abs(seconds) < 86_400
        ? relative.format(Math.round(seconds / 3600), 'hour')
        : relative.format(Math.round(seconds / 86_400), 'day');
    },
  };
}

export function useFormat(): Format {
  const language = useLanguage();
  return useMemo(() => makeFormat(language), [language]);
}

/** Returns the difference between the largest and the smallest number among some values. */
export function spanOf(values: readonly unknown[]): number {
  let [low, high] = [Infinity, -Infinity];
  for (const value of values)
    if (typeof value === 'number') [low, high] = [Math.min(low, value), Math.max(high, value)];
  return Math.max(0, high - low);
}
