import { assert } from '@themisdb/base';
import {
  addMonths,
  civilDate,
  daysFromCivil,
  millisOfDay,
  millisPerDay,
  tryParseDuration,
} from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';

/** Whether `text` is a valid retention period: a positive ISO 8601 duration. */
export function isRetention(text: string): boolean {
  const duration = tryParseDuration(text);
  return duration !== undefined && duration.months + duration.days + duration.millis > 0;
}

/** Returns the start of the retention period. Older points are neither read nor written. */
export function oldestKept(
  { retention }: Pick<CollectionInfo, 'retention'>,
  nowMs: number,
): number {
  if (retention === undefined) return -Infinity;
  const duration = tryParseDuration(retention);
  assert(duration !== undefined, 'a retention was checked when it was declared');
  const { months, days, millis } = duration;
  const start = daysFromCivil(addMonths(civilDate(nowMs), -months)) * millisPerDay;
  return start + millisOfDay(nowMs) - days * millisPerDay - millis;
}
