import type { Expression } from '../../plan/expression.ts';
import type { Pipeline } from '../../plan/node.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import { call } from '../../plan/search/search-term.ts';
import { sameExpression } from '../../plan/show.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import { isAboveZero } from '../paths/text.ts';
import type { Rule, RuleContext } from '../rule.ts';
import {
  isScore,
  textConditionOf,
  textIndexesOf,
  type ScoreCall,
} from '../search/text-condition.ts';
import { limitAfter } from './sort-limit.ts';

/** Adds the match that `FULLTEXT(…) > 0` implies, so that a text index can find the rows. */
export const matchPositiveScores: Rule = {
  name: 'match-positive-scores',
  apply(pipeline, context) {
    const out = pipeline.flatMap((node, i): Pipeline => {
      const score =
        node.type === 'filter' ? positiveScoreOf(node.condition, pipeline, context) : undefined;
      if (
        score === undefined ||
        (isAboveZero(node, score, pipeline) && isRankedBy(score, pipeline))
      )
        return [node];
      // The statistics come first, and each attribute ends with its boost.
      const condition = call(
        'matches',
        score.span,
        score.arguments.filter((_, n) => n % 4 !== 0),
      );
      const isIndexed = pipeline
        .slice(0, i)
        .some(
          (scan) =>
            scan.type === 'scan' &&
            textIndexesOf(scan).some((index) => textConditionOf(condition, scan, index, context)),
        );
      return isIndexed ? [{ type: 'filter', id: context.id(), condition }, node] : [node];
    });
    return out.length === pipeline.length ? pipeline : out;
  },
};

function positiveScoreOf(
  filter: Expression,
  pipeline: Pipeline,
  { parameters }: RuleContext,
): ScoreCall | undefined {
  if (filter.type !== 'Binary' || !/^[<>]=?$/.test(filter.operator)) return undefined;
  const { left, operator, right } = filter;
  const [bound, value] = operator.startsWith('<') ? [left, right] : [right, left];
  const score = resolveVariable(value, pipeline);
  if (!isScore(score) || score.name !== 'fulltext' || rowVariablesOf(bound).length > 0)
    return undefined;
  const excludesZero = ([least]: readonly unknown[]): boolean =>
    typeof least === 'number' && (operator.endsWith('=') ? least > 0 : least >= 0);
  return parameters.assume(`score ${operator}`, [bound], excludesZero) ? score : undefined;
}

/** Whether a search for the best hits applies, which knows the usual form of the filter. */
function isRankedBy(score: ScoreCall, pipeline: Pipeline): boolean {
  return pipeline.some(
    (node, i) =>
      node.type === 'sort' &&
      node.keys[0]?.descending === true &&
      sameExpression(resolveVariable(node.keys[0].expression, pipeline), score) &&
      limitAfter(pipeline.slice(i + 1)) !== undefined,
  );
}
