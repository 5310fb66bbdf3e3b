// UUIDs that begin with the time (RFC 9562). Those of one node ascend, even within a millisecond or if its clock is set back.

import { concatBytes, tryFromHex, type Value } from '@themisdb/base';
import {
  calendar,
  implementationOf,
  resolveOperator,
  sqlError,
  types,
  uuidOf,
} from '@themisdb/sql';
import type { SharedState } from '../scope.ts';
import { define, scopeOf } from './define-function.ts';

/** The 12 bits after the version count the UUIDs of one millisecond. */
const ticksPerMs = 4_096n;
const lastTicks = new WeakMap<SharedState, bigint>();

function nextTick(engine: SharedState, clockMs: number): bigint {
  const now = BigInt(Math.floor(clockMs)) * ticksPerMs;
  const last = lastTicks.get(engine) ?? 0n;
  const tick = now > last ? now : last + 1n;
  lastTicks.set(engine, tick);
  return tick;
}

export function defineUuidV7(): void {
  define<[Value?]>(
    'uuidv7',
    '(interval?) → uuid',
    ([shift], catalog) => {
      const { engine, context } = scopeOf(catalog);
      const tick = nextTick(engine, context.clockMs());
      let timeMs = Number(tick / ticksPerMs);
      if (shift !== undefined) {
        const add = implementationOf(resolveOperator('+', types.timestamptz, types.interval));
        const shifted = add([calendar.timestampValue(calendar.fromMillis(timeMs)), shift], context);
        timeMs = calendar.toMillis(calendar.dayTimeOf(shifted as string));
      }
      if (!(timeMs >= 0 && timeMs < 2 ** 48))
        throw sqlError('22008', 'timestamp out of range for a UUID of version 7');
      const time = ((BigInt(timeMs) << 16n) | (tick % ticksPerMs)).toString(16).padStart(16, '0');
      return uuidOf(concatBytes(tryFromHex(time)!, context.randomBytes(8)), 7);
    },
    { volatility: 'volatile', needs: 'session', isNewer: true },
  );
}
