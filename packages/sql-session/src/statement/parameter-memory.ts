import type { Value, Account } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';

/**
 * Charges the parameters that have been read since the last pause. A short text such as `1e99999` can stand for a large
 * value, so they must not add up unnoticed.
 */
export function chargeParameters(memory: Account, values: readonly Value[]): void {
  memory.charge(valueBytes(values));
}
