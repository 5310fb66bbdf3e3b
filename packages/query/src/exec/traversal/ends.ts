import { isNumber, isObject, type Value } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import { fetchRecords } from '../scans/fetch-records.ts';
import type { Execution } from '../operator.ts';
import type { EntityReader } from './entity-reader.ts';
import { sqlError } from '@themisdb/sql';
import { storedIdOf } from '@themisdb/catalog';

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
      if (id === undefined) return undefined;
      const place = reader.place(storedIdOf(id, run.transaction.catalog, run.context.namespace));
      if (place === undefined && run.context.session !== undefined)
        throw sqlError(
          '22023',
          `the start or target of a traversal names no table: ${stringifyJson(id).slice(0, 80)}`,
        );
      return place;
    }),
    run,
  );
}

function idOf(value: Value, run: Execution): string | undefined {
  const id = isObject(value) ? (value['_id'] ?? null) : value;
  if (typeof id === 'string' && (id.includes('/') || id.startsWith('urn:'))) return id;
  // SQL has no place for a warning that explains a missing result.
  if (run.context.session !== undefined && value !== null)
    throw sqlError(
      '22023',
      `invalid start or target of a traversal: ${stringifyJson(id).slice(0, 80)}`,
      {
        hint: "Name the table too, as in 'people/1'.",
      },
    );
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
