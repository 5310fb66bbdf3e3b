// The options of CREATE and ALTER DATABASE that limit a tenant.
import type { NamespaceLimits } from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import { amountOf } from '../../settings/setting-definitions.ts';

interface LimitOption {
  readonly field: keyof NamespaceLimits;
  readonly min: number;
  readonly max: number;
  readonly unit?: string;
  readonly example: string;
}

const int4Max = 2 ** 31 - 1;
const limitOptions: Readonly<Record<string, LimitOption>> = {
  connection_limit: { field: 'connectionsMax', min: 0, max: int4Max, example: '20' },
  disk_limit: { field: 'diskBytesMax', min: 0, max: 2 ** 53 - 1, unit: 'B', example: "'10GB'" },
  request_limit: { field: 'requestsPerSecond', min: 1, max: int4Max, example: '500' },
  runtime_limit: { field: 'runtimeMsMax', min: 1, max: int4Max, unit: 'ms', example: "'30s'" },
};

/** Applies the options to the limits of a database. Returns undefined if none remains. @throws 22023 */
export function limitsAfter(
  before: NamespaceLimits | undefined,
  given: ReadonlyMap<string, string>,
): NamespaceLimits | undefined {
  const entries = Object.entries(limitOptions).flatMap(([name, option]) => {
    const text = given.get(name);
    const value = text === undefined ? before?.[option.field] : limitIn(text, name, option);
    return value === undefined ? [] : [[option.field, value] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function limitIn(text: string, name: string, option: LimitOption): number | undefined {
  // An option with the value DEFAULT reads as `true`.
  if (text === '-1' || text === 'true') return undefined;
  const { min, max, unit, example } = option;
  const amount = amountOf(text, unit);
  const value = unit === undefined ? amount : Math.round(amount);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw sqlError('22023', `invalid ${name.replace('_', ' ')}: ${text.slice(0, 80)}`, {
    hint: `Give a value such as ${example}, or -1 for no limit.`,
  });
}
