import { mapOperands, operandsOf } from '@themisdb/expression';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Pipeline, ScanNode, SearchAccess } from '../../plan/node.ts';
import { mapExpressions } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { PathSet, Usage } from '../../plan/usage.ts';
import { hasNoEffects } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';

/**
 * Skips the filter and the distance that a geo index has already computed for a hit. For the hits that it has not
 * settled, such as lines, or points on the rim of a circle, the expressions remain as they were.
 */
export const settleByIndex: Rule = {
  name: 'settle-by-index',
  apply(pipeline) {
    let out = pipeline;
    // Backwards, because the filter of a search may mention the location of an earlier one.
    for (let at = out.length - 1; at >= 0; at--) {
      const scan = out[at]!;
      if (scan.type !== 'scan' || scan.access.type !== 'search') continue;
      const { settles, ...access } = scan.access;
      if ((settles?.filter ?? settles?.distance) === undefined || !out.every(hasNoEffects))
        continue;
      const settled = `#settled${scan.id}`;
      const shorten = shortenerOf(scan, scan.access, settled);
      const rest = out.slice(at + 1).map((node) => mapExpressions(node, shorten));
      out = [...out.slice(0, at), { ...scan, access: { ...access, settled } }, ...rest];
    }
    return out;
  },
};

function shortenerOf(
  { variable }: ScanNode,
  { index, settles }: SearchAccess,
  settled: string,
): (part: Expression) => Expression {
  const { filter, distance } = settles!;
  const isPresence = (part: Expression): boolean => {
    if (part.type !== 'Binary' || part.operator !== '!=' || part.right.type !== 'Null')
      return false;
    const tested = asAccess(part.left);
    return (
      tested?.variable === variable &&
      index.paths.some(({ steps }) => sameSteps(steps, tested.steps))
    );
  };
  const shorten = (part: Expression): Expression => {
    const { span } = part;
    const holds = isPresence(part) || (filter !== undefined && sameExpression(part, filter));
    const isDistance = distance !== undefined && sameExpression(withoutSphere(part), distance);
    if (!holds && !isDistance) return mapOperands(part, shorten);
    const flag = reference(settled, span);
    const known: Expression = holds ? { type: 'Boolean', span, value: true } : flag;
    return { type: 'Form', span, name: 'settled', arguments: [part, flag, known] };
  };
  return shorten;
}

/** Leaves out the last argument of `ST_DISTANCE(a, b, "sphere")`, which is the default. */
function withoutSphere(part: Expression): Expression {
  if (part.type !== 'FunctionCall') return part;
  const [a, b, ellipsoid] = part.arguments;
  const isDefault = ellipsoid?.type === 'String' && ellipsoid.value === 'sphere';
  return isDefault && part.arguments.length === 3 ? { ...part, arguments: [a!, b!] } : part;
}

/** Whether the nodes, which begin with a search, use its indexed attributes only for the hits that are not settled. */
export function skipsIndexed(nodes: Pipeline, { index, settled }: SearchAccess): boolean {
  if (settled === undefined) return false;
  const ifSettled = (part: Expression): Expression => {
    const [, flag, known] = operandsOf(part, 'settled');
    const isOwn = flag?.type === 'Reference' && flag.name === settled;
    return isOwn ? known! : mapOperands(part, ifSettled);
  };
  const shortened = nodes.map((node) => mapExpressions(node, ifSettled));
  const indexed = new PathSet(index.paths.map(({ steps }) => steps));
  const { paths } = Usage.of((nodes[0] as ScanNode).variable, shortened);
  return !paths.some((path) => indexed.hasPrefixOf(path));
}
