/** time with time zone. A value is its text, such as `12:00:00+02`. */
import { concatBytes } from '@themisdb/base';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { microsOf, roundMicros, timeValue, toMillis, trimFraction } from './calendar.ts';
import { parseDateTime, parseOffset } from './datetime-input.ts';
import { time } from './datetime.ts';
import { defineType, viewOf } from './define.ts';
import { bigEndian } from './scanner.ts';
import { offsetOfLocal, offsetText, timeZoneOf } from './time-zones.ts';

export interface ZonedTime {
  readonly micros: number;
  readonly offsetMs: number;
}

const badOffset = (): Error => sqlError('22009', 'time zone displacement out of range');

export function timetzValue({ micros, offsetMs }: ZonedTime): string {
  if (Math.abs(offsetMs) >= 16 * 3_600_000) throw badOffset();
  return trimFraction(timeValue(micros)) + offsetText(offsetMs);
}

export function zonedTimeOf(value: string): ZonedTime {
  const [clock, offset] = value.split(/(?=[+-])/) as [string, string];
  return {
    micros: microsOf(clock.padEnd(9, '.').padEnd(15, '0')),
    offsetMs: parseOffset(offset, badOffset).offset(0) + 0,
  };
}

/** The time of day in UTC, which may lie before or after the day. */
export const utcMicros = ({ micros, offsetMs }: ZonedTime): number => micros - 1_000 * offsetMs;

export const timetz: SqlType = defineType<string>({
  oid: 1266,
  name: 'timetz',
  displayName: 'time with time zone',
  category: 'D',
  length: 12,
  input(text, context) {
    const micros = microsOf(time.input(text, context) as string);
    const { days, zone = timeZoneOf(context.timeZone) } = parseDateTime(text, 'time', context);
    return timetzValue({
      micros,
      offsetMs:
        days === undefined
          ? zone.offset(context.nowMs)
          : offsetOfLocal(zone, toMillis({ days, micros })),
    });
  },
  output: (value) => value,
  receive: (bytes) =>
    timetzValue({
      offsetMs: -1_000 * viewOf(bytes, 12).getInt32(8),
      micros: microsOf(time.receive(bytes.subarray(0, 8)) as string),
    }),
  send(value) {
    const { micros, offsetMs } = zonedTimeOf(value);
    return concatBytes(time.send(timeValue(micros)), bigEndian(-offsetMs / 1_000, 4));
  },
  sortKey(value) {
    const zoned = zonedTimeOf(value);
    return [utcMicros(zoned), 0 - zoned.offsetMs];
  },
  applyModifier(value, precision) {
    const { micros, offsetMs } = zonedTimeOf(value);
    return timetzValue({ micros: roundMicros(micros, precision), offsetMs });
  },
});
