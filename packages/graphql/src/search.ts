import type { IndexInfo } from '@themisdb/catalog';
import { graphqlName, type Table } from './model.ts';

/** The paths of the attributes that the argument `search` covers. */
export function textPaths({ info }: Table): (readonly string[])[] {
  const paths = info.indexes.filter(({ type }) => type === 'text').flatMap((index) => index.paths);
  return [...new Map(paths.map(({ steps }) => [steps.join('.'), steps])).values()].filter(
    (steps) => steps.length > 0,
  );
}

/** The vector indexes, by the names of their arguments. */
export function vectorIndexes({ info }: Table): Map<string, IndexInfo> {
  return new Map(
    info.indexes
      .filter(({ type, paths }) => type === 'vector' && paths[0]!.steps.length > 0)
      .map((index) => [graphqlName(`near_${index.fields[0]!}`), index]),
  );
}
