import { assert } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/storage';
import type { Expression } from '../../plan/expression.ts';
import { accessChoices, cheapest } from '../choose-access.ts';
import { sameExpression } from '../../plan/show.ts';
import type {
  CountNode,
  LetNode,
  Pipeline,
  PlanNode,
  ScanNode,
  SearchAccess,
} from '../../plan/node.ts';
import { findOrderedScan } from '../ordered-scan.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { estimateSearch } from '../search/estimate-search.ts';
import { list, literal, patternExpression } from '../../plan/search/search-term.ts';
import {
  conditionAcross,
  indexedSteps,
  isScore,
  textIndexesOf,
  type ScoreCall,
  type SearchedAttribute,
} from '../search/text-condition.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import { rowsWanted } from './sort-limit.ts';

/**
 * Serves `SORT FULLTEXT(d.text, words) DESC LIMIT n` with a top-k search of a text index, and likewise a
 * sort by BM25(). If the query also stores the FULLTEXT() score in a variable, the score is taken from
 * the index instead of being recomputed. The two values are identical.
 */
export const useTextIndexForSort: Rule = {
  name: 'use-text-index-for-sort',
  apply(pipeline, context) {
    const ordered = findOrderedScan(pipeline);
    const [key, ...others] = ordered?.sort.keys ?? [];
    if (ordered === undefined || !context.indexesReadable) return pipeline;
    if (!key!.descending || others.length > 0) return pipeline;
    const { scan, between, limit } = ordered;
    const score = resolveVariable(key!.expression, between);
    if (!isScore(score)) return pipeline;
    if (hasFewRows(scan, between, context)) return pipeline;
    const counts = between.find((node) => isCountFor(node, score));
    const isPositive = between.some((node) => isAboveZero(node, score, between));
    const access = counts && bestFirst(scan, score, isPositive, context);
    if (access === undefined) return pipeline;
    const rest = between.filter((node) => node !== counts);
    if (rest.flatMap(definitionsOf).some((name) => variablesOf(access.query).has(name)))
      return pipeline;
    const named = rest.find(
      (node): node is LetNode =>
        node.type === 'let' && node.value === score && score.name === 'fulltext',
    );
    const best: ScanNode = {
      ...scan,
      access: { ...access, wanted: rowsWanted(limit), score: named?.variable },
    };
    // The search needs the term statistics, so they are computed first.
    return ordered
      .replace(
        best,
        rest.filter((node) => node !== named),
      )
      .flatMap((node) => (node === best ? [counts!, best] : [node]));
  },
};

/** Below this cost, scoring the rows directly is no slower than filtering the top hits of the text index. */
const fewRowsCost = 1_000;

/** Whether a non-text index narrows the scan to so few rows that scoring them directly is cheaper. */
function hasFewRows(scan: ScanNode, between: Pipeline, context: RuleContext): boolean {
  if (scan.access.type !== 'full') return false;
  const filters = between.filter((node) => node.type === 'filter');
  const conditions = filters.map(({ condition }) => condition);
  const best = cheapest(accessChoices(scan, conditions, context));
  return best !== undefined && best.cost < fewRowsCost;
}

function isCountFor(node: PlanNode, { arguments: [counts] }: ScoreCall): node is CountNode {
  return node.type === 'count' && counts?.type === 'Reference' && counts.name === node.variable;
}

/** Whether a node is `FILTER score > 0`, which excludes non-matching rows. */
function isAboveZero(node: PlanNode, score: ScoreCall, between: Pipeline): boolean {
  if (node.type !== 'filter' || node.condition.type !== 'Binary') return false;
  const { operator, left, right } = node.condition;
  if (operator !== '>' || right.type !== 'Number' || right.value < 0) return false;
  return sameExpression(resolveVariable(left, between), score);
}

function bestFirst(
  scan: ScanNode,
  score: ScoreCall,
  isPositive: boolean,
  context: RuleContext,
): SearchAccess | undefined {
  const { access } = scan;
  const found = access.type === 'search' ? access : undefined;
  if (found === undefined && access.type !== 'full') return undefined;
  const { span } = score;
  for (const index of found === undefined ? textIndexesOf(scan) : [found.index]) {
    const terms = termsOf(score, scan, index);
    if (terms === undefined || terms.length === 0) continue;
    const own = conditionAcross(terms);
    const by = score.name === 'fulltext' ? 'BM25' : score.name.toUpperCase();
    const query = (condition: Expression): Expression =>
      patternExpression(span, { condition, score: scoreExpression(score, terms) });
    if (found !== undefined) {
      const condition = conditionOf(found);
      const isSame = sameExpression(condition, own.query);
      // Give up if the query filters on one search but sorts by the FULLTEXT() score of another. A row
      // that matches only the filter must score 0, and an index query cannot express that.
      if (score.name === 'fulltext' && !isSame) return undefined;
      return { ...found, query: query(condition), text: `${found.text}, best first by ${by}` };
    }
    if (score.name !== 'fulltext') return undefined;
    const rows = estimateSearch(index, patternExpression(span, { condition: own.query }), context);
    const text = `${own.text}, best first by ${by}`;
    const rest = isPositive ? {} : { rest: true };
    return {
      type: 'search',
      index,
      query: query(own.query),
      wanted: undefined,
      rows,
      ...rest,
      text,
    };
  }
  return undefined;
}

interface ScoredTerm extends SearchedAttribute {
  readonly boost: Expression;
}

/** Returns the terms of a scoring call, provided that one index covers all of them. */
function termsOf(
  score: ScoreCall,
  scan: ScanNode,
  index: IndexInfo,
): readonly ScoredTerm[] | undefined {
  const { name } = score;
  const given = score.arguments.slice({ fulltext: 1, bm25: 3, tfidf: 2 }[name]);
  const terms: ScoredTerm[] = [];
  for (let i = 0; i < given.length; i += 4) {
    const [text, pattern, analyzer, boost] = given.slice(i);
    const steps = indexedSteps(text!, analyzer!, scan, index);
    if (steps === undefined || variablesOf(pattern!).has(scan.variable)) return undefined;
    terms.push({ steps, pattern: pattern!, boost: boost! });
  }
  return terms;
}

/** Builds the scoring part of a text index query (see `TextQuery.score` in `@themisdb/models`). */
function scoreExpression(score: ScoreCall, terms: readonly ScoredTerm[]): Expression {
  const { span, name } = score;
  const [counts, ...settings] = score.arguments;
  const by = {
    fulltext: [literal('bm25', span)],
    bm25: [literal('bm25', span), ...settings.slice(0, 2)],
    tfidf: [literal('tfidf', span), ...settings.slice(0, 1)],
  }[name];
  return patternExpression(span, {
    by: list(span, by),
    terms: list(
      span,
      terms.map(({ steps, pattern, boost }, i) =>
        patternExpression(span, {
          path: literal(steps, span),
          pattern,
          boost,
          counts: { type: 'Index', span, object: counts!, index: literal(i, span) },
        }),
      ),
    ),
  });
}

function conditionOf({ query }: SearchAccess): Expression {
  const [first] = query.type === 'Object' ? query.properties : [];
  assert(
    first?.type === 'NamedProperty' && first.name === 'condition',
    'a text query has a condition',
  );
  return first.value;
}
