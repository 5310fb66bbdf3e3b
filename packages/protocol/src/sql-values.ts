/** The values of JavaScript as parameters and results of `sql()`, in the client and in the embedded API. */
import { isInt64, toHex, tryFromHex } from '@themisdb/base';
import { themisError } from './errors.ts';
import type { SqlResponse } from './sql.ts';

/** PostgreSQL's limit. Anything deeper can only be JSON, and may contain itself. */
const dimensionsMax = 6;

/**
 * Returns the fields `params` and `types` of a request. As with node-postgres, the statement decides the types, and bytes are a value's binary form.
 * Objects are left to the conversion of documents.
 */
export function sqlParameters(values: readonly unknown[]): { params: unknown[]; types: string[] } {
  if (!Array.isArray(values))
    throw themisError('INVALID_FIELD', {
      message: 'the values of $1, $2 and so on must be an array',
    });
  const params = plainParameters(values);
  const types = Array<string>(params.length).fill('unknown');
  for (let i = 0; i < params.length; i++) {
    const value = params[i];
    if (typeof value === 'object' && isBytes(value)) types[i] = 'binary';
    if (typeof value !== 'string') params[i] = parameterOf(value, 0);
  }
  return { params, types };
}

function isBytes(value: unknown): value is Uint8Array | ArrayBuffer {
  return value instanceof Uint8Array || value instanceof ArrayBuffer;
}

/** Replaces the objects that have the method `toPostgres`, which would not survive the way to another process. */
export function plainParameters(values: readonly unknown[], depth = 0): unknown[] {
  const plain = [...values];
  for (let i = 0; i < plain.length; i++) {
    const given = plain[i];
    const value =
      typeof given === 'object' || typeof given === 'function' ? plainValueOf(given) : given;
    plain[i] =
      Array.isArray(value) && depth < dimensionsMax ? plainParameters(value, depth + 1) : value;
  }
  return plain;
}

/** The classes of libraries for node-postgres spell their values by the method `toPostgres`, which can convert their parts. */
function plainValueOf(value: unknown): unknown {
  const own = value as { toPostgres?(convert: typeof plainValueOf): unknown } | null | undefined;
  return typeof own?.toPostgres === 'function' ? own.toPostgres(plainValueOf) : value;
}

function parameterOf(value: unknown, depth: number): unknown {
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (typeof value === 'bigint') return isInt64(value) ? value : String(value);
  if (isBytes(value)) return `\\x${toHex(new Uint8Array(value))}`;
  if (Array.isArray(value) && depth < dimensionsMax)
    return Array.from(value, (item) => parameterOf(item, depth + 1));
  // JSON would turn these into null.
  // oxlint-disable-next-line no-restricted-globals -- This does not read the clock.
  const isInvalidDate = value instanceof Date && Number.isNaN(value.getTime());
  if (isInvalidDate || typeof value === 'function' || typeof value === 'symbol')
    throw themisError('INVALID_FIELD', {
      message: `${isInvalidDate ? 'an invalid date' : `a ${typeof value}`} cannot be a parameter`,
    });
  return value ?? null;
}

/** Converts the values of `bytea` columns to bytes, so that they mean the same when they are sent back. */
export function withBytes(response: SqlResponse): SqlResponse {
  return response.columns.some(holdsBytes) ? withDecodedBytes(response) : response;
}

const holdsBytes = ({ type }: SqlResponse['columns'][number]): boolean =>
  type === 'bytea' || type === 'bytea[]';

function withDecodedBytes(response: SqlResponse): SqlResponse {
  const hasBytes = response.columns.map(holdsBytes);
  const bytesOf = (value: unknown): unknown =>
    Array.isArray(value)
      ? value.map(bytesOf)
      : value === null
        ? null
        : tryFromHex(value as string)!;
  const rows = response.rows.map((row) =>
    row.map((value, i) => (hasBytes[i]! ? bytesOf(value) : value)),
  );
  return { ...response, rows };
}
