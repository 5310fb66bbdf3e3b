import { Usage } from '../plan/usage.ts';
import type { Pipeline } from '../plan/node.ts';
import { isVolatileNode } from '../plan/volatility.ts';

const known = new WeakMap<Pipeline, readonly string[] | undefined>();

/** The attributes by which a deterministic plan selects among the rows in its first parameter. Undefined for any other plan. */
export function decisiveAttributes(root: Pipeline): readonly string[] | undefined {
  if (!known.has(root)) known.set(root, findAttributes(root));
  return known.get(root);
}

function findAttributes(root: Pipeline): readonly string[] | undefined {
  const [loop, second] = root.filter((node) => Usage.of('@1', [node]).whole);
  if (
    loop?.type !== 'enumerate' ||
    loop.list.type !== 'Reference' ||
    second !== undefined ||
    root.some(isVolatileNode)
  )
    return undefined;
  const { whole, paths } = Usage.of(
    loop.variable,
    root.filter(({ type }) => type !== 'return'),
  );
  return whole ? undefined : [...new Set(paths.map(([name]) => name!))];
}
