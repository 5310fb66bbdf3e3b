import { isNumber, isObject, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import { fetchRecords } from '../scans/fetch-records.ts';
import type { Execution } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';

/**
 * Reads the start or target vertices, given by `_id`, URN or document. An entry is undefined if the vertex does not
 * exist. An invalid identifier also raises a warning.
 */
export function readEnds(
  values: readonly Value[],
  reader: EntityReader,
  run: Execution,
): Promise<(StoredRecord | undefined)[]> {
  return fetchRecords(
    values.map((value) => {
      const id = idOf(value, run);
      return id === undefined ? undefined : reader.place(id);
    }),
    run,
  );
}

function idOf(value: Value, run: Execution): string | undefined {
  const id = isObject(value) ? (value['_id'] ?? null) : value;
  if (typeof id === 'string' && (id.includes('/') || id.startsWith('urn:'))) return id;
  run.context.warn(
    'AQL_INVALID_ARGUMENT',
    'The start and target of a traversal must be an _id ("collection/key"), a URN or a document.',
  );
  return undefined;
}

export function depthsOf(min: Value, max: Value): { readonly min: number; readonly max: number } {
  const depths = { min: depthOf(min), max: depthOf(max) };
  if (depths.min <= depths.max) return depths;
  throw wrongDepth(`${depths.min}..${depths.max}`);
}

function depthOf(value: Value): number {
  if (isNumber(value) && value >= 0) return Math.trunc(Number(value));
  throw wrongDepth(isNumber(value) ? String(value) : 'a non-numeric value');
}

function wrongDepth(given: string): Error {
  return themisError('AQL_INVALID_ARGUMENT', {
    message: `The traversal depth must be a non-negative number or a range such as 1..3, but was given ${given}.`,
  });
}
