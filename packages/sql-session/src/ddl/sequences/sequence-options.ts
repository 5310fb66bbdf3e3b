import { sqlError, typeByName, types, unsupported, type pg, type SqlType } from '@themisdb/sql';
import type { SqlSequence } from '@themisdb/catalog';
import { optionsOf } from '../ddl-context.ts';

/** Applies the options of CREATE SEQUENCE, or those of ALTER SEQUENCE except RESTART to `before`. @throws 22023 */
export function defineSequence(
  nodes: readonly pg.Node[] | undefined,
  defaultType: SqlType = types.int8,
  before?: SqlSequence,
): SqlSequence {
  const options = optionsOf(nodes);
  if ((options.get('restart') ?? 'true') !== 'true')
    throw unsupported('RESTART WITH for a new sequence', 'Write START WITH instead.');
  const invalid = (message: string): Error => sqlError('22023', message);
  const type = typeByName(options.get('as') ?? before?.type ?? defaultType.name);
  if (type === undefined || !/^int\d$/.test(type.name))
    throw invalid('sequence type must be smallint, integer, or bigint');
  const limit = 1n << BigInt(8 * type.length - 1);
  const number = (name: string, kept: string | undefined, otherwise: bigint): bigint => {
    const text = options.get(name) ?? kept;
    // NO MINVALUE and NO MAXVALUE have no value.
    return text === undefined || text === 'true'
      ? otherwise
      : BigInt(types.int8.input(text, undefined as never) as number);
  };
  const increment = number('increment', before?.increment, 1n);
  // A bound that was the limit of the old type becomes that of the new one.
  const oldLimit = before && 1n << BigInt(8 * typeByName(before.type)!.length - 1);
  const moved = (bound: string | undefined): string | undefined =>
    bound === undefined
      ? undefined
      : BigInt(bound) === -oldLimit!
        ? String(-limit)
        : BigInt(bound) === oldLimit! - 1n
          ? String(limit - 1n)
          : bound;
  const min = number('minvalue', moved(before?.min), increment > 0n ? 1n : -limit);
  const max = number('maxvalue', moved(before?.max), increment > 0n ? limit - 1n : -1n);
  const start = number('start', before?.start, increment > 0n ? min : max);
  const cache = number('cache', before?.cache, 1n);
  if (cache < 1n) throw invalid(`CACHE (${cache}) must be greater than zero`);
  if (increment === 0n) throw invalid('INCREMENT must not be zero');
  if (min < -limit || max >= limit)
    throw invalid(
      `MINVALUE or MAXVALUE is out of range for sequence data type ${type.displayName}`,
    );
  if (min >= max) throw invalid(`MINVALUE (${min}) must be less than MAXVALUE (${max})`);
  if (start < min || start > max)
    throw invalid(`START value (${start}) must be between MINVALUE (${min}) and MAXVALUE (${max})`);
  const cycles = options.has('cycle') ? options.get('cycle') === 'true' : (before?.cycles ?? false);
  return {
    type: type.name,
    start: String(start),
    increment: String(increment),
    min: String(min),
    max: String(max),
    cycles,
    ...(cache > 1n && { cache: String(cache) }),
  };
}
