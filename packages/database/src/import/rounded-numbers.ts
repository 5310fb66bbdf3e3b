// The parser rounds a number to a double, which suits a document. The `json` and `jsonb` columns of SQL promise its digits.
import { isArray, isObject, type Value } from '@themisdb/base';
import type { CollectionInfo, ColumnSpec } from '@themisdb/catalog';
import { isPrintedDouble, keptDigitsOf, significandOf, survivesAsDouble } from '@themisdb/protocol';
import { sqlError } from '@themisdb/sql';

/** No printer of doubles needs more. */
const doubleDigitsMax = 17;
/** A double keeps any 15 digits. */
const doubleDigitsMin = 15;

/** A quick test of JSON: whether it has a run of more digits than a double always keeps. */
export function mayHaveLongNumber(json: Uint8Array, start = 0, end: number = json.length): boolean {
  for (let at = start, digits = 0; at < end; at++) {
    const byte = json[at]!;
    if (byte >= 0x30 && byte <= 0x39) digits++;
    else if (byte !== 0x2e) digits = 0;
    if (digits > doubleDigitsMin) return true;
  }
  return false;
}

export function jsonColumnsOf(table: CollectionInfo | undefined): readonly ColumnSpec[] {
  return table?.columns?.filter(({ sql }) => /^_?jsonb?(\[\])?$/.test(sql?.type ?? '')) ?? [];
}

/**
 * @param entity It was parsed with the option `keepsDigits`.
 * @throws 22003
 */
export function mustKeepNumbersIn(columns: readonly ColumnSpec[], entity: Value): void {
  const column = columns.find(
    ({ name }) => isObject(entity) && hasRoundedNumber(entity[name] ?? null),
  );
  if (column !== undefined)
    throw sqlError(
      '22003',
      `a number in column "${column.name}" has more digits than can be stored`,
      {
        hint: `Send it as a string, or round it to ${doubleDigitsMin} digits.`,
      },
    );
}

/** @param value It was parsed with the option `keepsDigits`. */
export function hasRoundedNumber(value: Value): boolean {
  const text = keptDigitsOf(value);
  if (text === undefined)
    return (isArray(value) || isObject(value)) && Object.values(value).some(hasRoundedNumber);
  if (significandOf(text).digits.length > doubleDigitsMax) return true;
  return !survivesAsDouble(text) && !isPrintedDouble(text);
}
