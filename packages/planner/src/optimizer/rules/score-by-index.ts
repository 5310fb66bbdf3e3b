import { mapOperands } from '@themisdb/expression';
import { reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Access, Pipeline, ScanNode, Scored, SearchAccess } from '../../plan/node.ts';
import { conjuncts, disjuncts, mapExpressions } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { expressionsOf } from '../../plan/variables.ts';
import { isKnown } from '../paths/access-path.ts';
import { isCountFor, scoredQuery } from '../paths/text.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { isTextSearch } from '../search/index-columns.ts';
import { isScore } from '../search/text-condition.ts';

/** Takes a rank or a relevance score from the text index, so that the clauses before a LIMIT do not need the texts. */
export const scoreByIndex: Rule = {
  name: 'score-by-index',
  apply(pipeline, context) {
    let out = pipeline;
    for (const { id } of pipeline.filter((node) => node.type === 'scan' && canScore(node.access)))
      out = withScore(
        out,
        out.findIndex((node) => node.id === id),
        context,
      );
    return out;
  },
};

function canScore(access: Access): boolean {
  if (access.type === 'union') return access.parts.some(canScore);
  return access.type === 'search' && isTextSearch(access) && access.score === undefined;
}

function withScore(pipeline: Pipeline, at: number, context: RuleContext): Pipeline {
  const scan = pipeline[at] as ScanNode;
  const rest = pipeline.slice(at + 1);
  const score = `#score${scan.id}`;
  // A search that finds the best hits first has their scores anyway.
  const isRanked = scan.access.type === 'search' && scan.access.wanted !== undefined;
  const end = isRanked ? -1 : rest.findIndex(({ type }) => type === 'limit');
  for (const scoreCall of partsOf(end < 0 ? rest : rest.slice(0, end))) {
    // The search needs the term statistics, so they are computed first.
    const counts = rest.filter((node) => isScore(scoreCall) && isCountFor(node, scoreCall));
    const later = rest.filter((node) => !counts.includes(node));
    const access = scoredAccess(scan, later, { score, scoreCall }, context);
    if (access === undefined) continue;
    const replace = (part: Expression): Expression =>
      sameExpression(part, scoreCall) ? reference(score, part.span) : mapOperands(part, replace);
    const replaced = later.map((node) => mapExpressions(node, replace));
    return [...pipeline.slice(0, at), ...counts, { ...scan, access }, ...replaced];
  }
  return pipeline;
}

function partsOf(nodes: Pipeline): Expression[] {
  const parts: Expression[] = [];
  const visit = (part: Expression): Expression => {
    parts.push(part);
    return mapOperands(part, visit);
  };
  for (const node of nodes) expressionsOf(node).forEach(visit);
  return parts;
}

function scoredAccess(
  scan: ScanNode,
  later: Pipeline,
  scored: Scored,
  context: RuleContext,
): Access | undefined {
  const { access, covered } = scan;
  const trySearch = (search: Access, filters: readonly Expression[]): SearchAccess | undefined => {
    if (search.type !== 'search' || !isTextSearch(search)) return undefined;
    const query = scoredQuery(search, scored.scoreCall!, { scan, filters, context });
    return query && isKnown(query, { scan, later }) ? { ...search, ...scored, query } : undefined;
  };
  if (access.type !== 'union') return trySearch(access, covered);
  const alternatives = disjuncts(covered[0]!);
  const parts = access.parts.map((part, i) => trySearch(part, conjuncts(alternatives[i]!)) ?? part);
  return parts.some((part, i) => part !== access.parts[i])
    ? { ...access, ...scored, parts }
    : undefined;
}
