// A search index can keep columns of short values, with which it filters and returns hits without their records.

import { encryptionOf, type IndexInfo } from '@themisdb/catalog';
import { isMovable, needsSession } from '@themisdb/expression';
import { textIndex } from '@themisdb/models';
import { sameSteps } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Access, ScanNode } from '../../plan/node.ts';
import { Usage } from '../../plan/usage.ts';

const columnsMax = 8;
/** These are not stored, and a rename changes some of them. */
export const derivedAttributes: readonly string[] = ['_id', '_rev', '_urn'];

/** The scores of a text index are exact. A vector index needs the records of its hits to compute theirs. */
export function isTextSearch(access: Access): boolean {
  return access.type === 'search' && access.index.type === textIndex.type;
}

/** Whether attributes suit columns. Indexed texts and vectors are too large, and columns are not encrypted. */
export function canBeColumns(
  paths: readonly (readonly string[])[],
  { collection }: ScanNode,
  index: IndexInfo,
): boolean {
  return (
    paths.length <= columnsMax &&
    paths.every(
      (path) =>
        !derivedAttributes.includes(path[0]!) &&
        encryptionOf(collection, path[0]!) === undefined &&
        !index.paths.some(({ steps }) => sameSteps(steps, path)),
    )
  );
}

export function canTestOnColumns(filter: Expression, scan: ScanNode, index: IndexInfo): boolean {
  const usage = new Usage(scan.variable);
  usage.add(filter);
  return (
    !usage.whole &&
    usage.paths.length > 0 &&
    canBeColumns(usage.paths, scan, index) &&
    isMovable(filter) &&
    !needsSession(filter)
  );
}
