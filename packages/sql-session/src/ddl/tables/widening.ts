import { keepsStoredValues } from '@themisdb/database';
import { sqlColumnType } from '@themisdb/models';
import type { ColumnSpec } from '@themisdb/catalog';

/** Each type can become one of these without a change to its stored values. */
const widerTypes: Readonly<Record<string, readonly string[]>> = {
  int2: ['int4', 'int8'],
  int4: ['int8'],
  varchar: ['text'],
  text: ['varchar'],
};
/** For these types, a higher modifier only admits more values. That of `char(n)` also pads them. */
const limitedTypes: ReadonlySet<string> = new Set([
  'varchar',
  'varbit',
  'numeric',
  'time',
  'timetz',
  'timestamp',
  'timestamptz',
]);

/** Whether a change of type leaves every stored value valid as it is. */
export function isWidening(before: ColumnSpec, after: ColumnSpec): boolean {
  if (before.sql === undefined || !keepsStoredValues(before, after)) return false;
  const [from, to] = [sqlColumnType(before), sqlColumnType(after)];
  if (from.type !== to.type)
    return to.typmod < 0 && widerTypes[from.type.name]?.includes(to.type.name) === true;
  if (from.typmod === to.typmod) return true;
  // The lower half of the modifier of `numeric` is its scale.
  if (from.type.name === 'numeric' && (from.typmod & 0xffff) !== (to.typmod & 0xffff)) return false;
  return (
    limitedTypes.has(from.type.name) &&
    from.typmod >= 0 &&
    (to.typmod < 0 || to.typmod > from.typmod)
  );
}
