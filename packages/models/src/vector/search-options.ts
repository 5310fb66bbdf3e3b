import { isNumber, isObject, objectFrom, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** The options of a vector search. */
export interface VectorSearchOptions {
  /** The average fraction of the true nearest neighbours to find. 1 forces an exact search. */
  readonly recall: number;
}

const recallDefault = 0.95;

/** Parses the options of a vector search. @throws AQL_INVALID_OPTION */
export function searchOptionsOf(options: Value): VectorSearchOptions {
  const { recall = recallDefault, ...unknown } = isObject(options)
    ? options
    : objectFrom({ '': null });
  const isValid = isNumber(recall) && recall > 0 && recall <= 1;
  if (isValid && Object.keys(unknown).length === 0) return { recall: Number(recall) };
  throw themisError('AQL_INVALID_OPTION', {
    message:
      'the options of a search for vectors are {recall: 0.95}, with a number above 0 and up to 1',
  });
}
