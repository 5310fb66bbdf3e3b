import { isPersistent } from '@themisdb/storage';
import type { AttributePath, IndexInfo } from '@themisdb/catalog';
import { sameSteps } from './attribute-access.ts';
import type { ScanNode, SearchAccess } from './node.ts';

/** The location of an attribute in an index entry. */
export interface Covered {
  readonly part: 'values' | 'stored';
  readonly position: number;
  /** The remaining path inside the indexed value. */
  readonly rest: readonly string[];
}

/** Locates an attribute in the entries of an index. Undefined if the index does not cover it. */
export function coveredBy(index: IndexInfo, steps: readonly string[]): Covered | undefined {
  for (const [part, paths] of [
    ['values', isPersistent(index) ? index.paths : []],
    ['stored', index.storedPaths],
  ] as const) {
    const position = paths.findIndex((path) => isPrefix(path, steps));
    if (position >= 0) return { part, position, rest: steps.slice(paths[position]!.steps.length) };
  }
  return undefined;
}

function isPrefix(path: AttributePath, steps: readonly string[]): boolean {
  return (
    path.expandAfter === undefined &&
    path.steps.length > 0 &&
    path.steps.length <= steps.length &&
    path.steps.every((step, i) => step === steps[i])
  );
}

/** The attributes that a covering search has to supply. See `SearchAccess.settled`. */
export function columnsOf(
  { output }: ScanNode,
  { index, settled }: SearchAccess,
): (readonly string[])[] {
  const paths = output.projections.map(({ steps }) => steps);
  if (settled === undefined) return paths;
  return paths.filter((path) => !index.paths.some(({ steps }) => sameSteps(steps, path)));
}
