import { assert } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/catalog';
import type { Expression } from '../../plan/expression.ts';
import { sameExpression } from '../../plan/show.ts';
import type {
  CountNode,
  IndexFilter,
  LetNode,
  Pipeline,
  PlanNode,
  ScanNode,
  SearchAccess,
} from '../../plan/node.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import { hasPolicies, type RuleContext } from '../rule.ts';
import { estimateSearch } from '../search/estimate-search.ts';
import { canTestOnColumns } from '../search/index-columns.ts';
import { rankCallOf, type RankRequest } from '../search/rank-call.ts';
import { sortedValueOf } from '../../plan/nearness.ts';
import { list, literal, patternExpression } from '../../plan/search/search-term.ts';
import {
  conditionAcross,
  indexedSteps,
  isScore,
  textConditionOf,
  textIndexesOf,
  type TextCondition,
  type ScoreCall,
  type SearchedAttribute,
} from '../search/text-condition.ts';
import { variablesOf } from '../../plan/variables.ts';
import { costs } from '../cost-factors.ts';
import { estimateAccess } from '../cost.ts';
import { cheapest, isKnown, type AccessPath, type PathRequest } from './access-path.ts';

/** Searches of text indexes: for full-text filters, and best first for a sort by relevance. */
export function textPaths(request: PathRequest, found: readonly AccessPath[]): AccessPath[] {
  const { scan, filters, context } = request;
  if (!context.indexesReadable) return [];
  const paths = textIndexesOf(scan).flatMap((index): AccessPath[] => {
    const conditions = filters.map((filter) => textConditionOf(filter, scan, index, context));
    const served = conditions.filter((each) => each !== undefined);
    if (served.length === 0) return [];
    const access = {
      ...searchFor(scan, index, served, context),
      filters: filtersFor(request, index),
    };
    const covered = filters.filter((_, i) => conditions[i]?.isExact === true);
    const { rows, cost } = estimateAccess(access, scan, context.statistics);
    return [
      {
        access,
        covered,
        sorted: 0,
        rows,
        startupCost: costs.search,
        totalCost: cost,
        uses: ['use-text-index'],
      },
    ];
  });
  const best = cheapest([...paths, ...found]);
  const filtered = paths.find((path) => path === best);
  paths.push(...paths.flatMap((search) => found.flatMap((other) => along(search, other, request))));
  if (filtered === undefined && best !== undefined && best.totalCost < fewRowsCost) return paths;
  return [
    ...paths,
    ...rankedPaths(request, filtered),
    ...(filtered ? byRank(request, filtered) : []),
  ];
}

/** Words cluster by topic and by time, so the first matches in an order often come much later than their share suggests. */
const wordClusteringFactor = 8;

/** Tests the entries of another index in the text index, which keeps their order and needs no records. */
function along(
  search: AccessPath,
  other: AccessPath,
  { scan, order, context }: PathRequest,
): AccessPath[] {
  // Policies and decryption need the records anyway.
  const needsRecords = hasPolicies(scan, context) || scan.collection.encryption !== undefined;
  if (other.access.type !== 'index' || search.covered.length === 0 || needsRecords) return [];
  const rows = (search.rows * other.rows) / Math.max(1, other.rows, context.estimator.count(scan));
  const factor = other.sorted > 0 && order?.limit !== undefined ? wordClusteringFactor : 1;
  return [
    {
      access: { ...(search.access as SearchAccess), along: other.access, rows },
      covered: [...search.covered, ...other.covered],
      sorted: other.sorted,
      rows,
      startupCost: costs.search + other.startupCost,
      totalCost: costs.search + factor * (other.totalCost + other.rows * costs.probe),
      uses: [...other.uses, ...search.uses],
    },
  ];
}

function filtersFor({ scan, filters }: PathRequest, index: IndexInfo): IndexFilter[] {
  return filters
    .filter((filter) => canTestOnColumns(filter, scan, index))
    .map((condition) => ({ condition, isSelective: false }));
}

/** Below this cost, scoring the rows of another index is no slower than filtering the top hits of the text index. */
const fewRowsCost = 1_000;

function searchFor(
  scan: ScanNode,
  index: IndexInfo,
  conditions: readonly TextCondition[],
  context: RuleContext,
): SearchAccess {
  const [first] = conditions;
  const { span } = first!.query;
  const condition =
    conditions.length === 1
      ? first!.query
      : patternExpression(span, {
          all: list(
            span,
            conditions.map(({ query }) => query),
          ),
        });
  const query = patternExpression(span, { condition });
  return {
    type: 'search',
    index,
    query,
    wanted: undefined,
    rows: estimateSearch(scan, index, query, context),
    text: conditions.map(({ text }) => text).join(' and '),
  };
}

/**
 * Serves `SORT FULLTEXT(d.text, words) DESC LIMIT n` with a top-k search, and likewise a sort by BM25(). If the query
 * also stores the FULLTEXT() score in a variable, the index supplies that identical value.
 */
function rankedPaths(request: PathRequest, filtered: AccessPath | undefined): AccessPath[] {
  const { scan, order, later, context } = request;
  const key = order?.limit && order.keys[0];
  const score = key?.expression;
  if (key?.descending !== true || key.isNullLargest || !isScore(score!)) return [];
  const counts = later.find((node) => isCountFor(node, score));
  const isPositive = later.some((node) => isAboveZero(node, score, later));
  const search =
    counts &&
    bestFirst({ ...scan, access: filtered?.access ?? scan.access }, score, isPositive, context);
  if (
    search === undefined ||
    !isKnown(search.query, { scan, later: later.filter((node) => node !== counts) })
  )
    return [];
  const named = later.find(
    (node): node is LetNode =>
      node.type === 'let' && node.value === score && score.name === 'fulltext',
  );
  const rows =
    search.rest === true
      ? context.estimator.count(scan)
      : estimateAccess(search, scan, context.statistics).rows;
  return [
    {
      access: {
        ...search,
        wanted: order!.limit,
        score: named?.variable,
        filters: filtersFor(request, search.index),
      },
      covered: filtered?.covered ?? [],
      sorted: 1,
      rows,
      startupCost: costs.search,
      totalCost: costs.search + rows * costs.rankedHit,
      uses: [...(filtered?.uses ?? []), 'use-text-index-for-sort'],
      // The search needs the term statistics, so they are computed first.
      adapt: (nodes) =>
        nodes
          .filter(({ id }) => id !== counts!.id && id !== named?.id)
          .flatMap((node) => (node.id === scan.id ? [counts!, node] : [node])),
    },
  ];
}

/** Serves `WHERE vector @@ query ORDER BY ts_rank(vector, query) DESC LIMIT n` from the positions in the index. */
function byRank(request: PathRequest, filtered: AccessPath): AccessPath[] {
  const { order, later } = request;
  const key = order?.limit && order.keys[0];
  if (key?.descending !== true) return [];
  const search = filtered.access as SearchAccess;
  const query = rankedQuery(search, sortedValueOf(key.expression, later), request);
  if (query === undefined) return [];
  return [
    {
      ...filtered,
      access: {
        ...search,
        query,
        wanted: order!.limit,
        text: `${search.text}, best first by rank`,
      },
      sorted: 1,
      totalCost: costs.search + filtered.rows * costs.rankedHit,
      uses: [...filtered.uses, 'use-text-index-for-sort'],
    },
  ];
}

function rankedQuery(
  search: SearchAccess,
  call: Expression,
  request: RankRequest,
): Expression | undefined {
  const rank = rankCallOf(call, request, search.index);
  return rank && patternExpression(rank.span, { condition: conditionOf(search), rank });
}

/** The query with which a search of a text index returns exactly the value of a call as its score, if there is one. */
export function scoredQuery(
  search: SearchAccess,
  call: Expression,
  request: RankRequest,
): Expression | undefined {
  const { scan, context } = request;
  const query = isScore(call)
    ? hasValidSettings(call)
      ? bestFirst({ ...scan, access: search }, call, true, context)?.query
      : undefined
    : rankedQuery(search, call, request);
  if (query?.type !== 'Object') return undefined;
  if (search.wanted !== undefined) return sameExpression(query, search.query) ? query : undefined;
  const { span } = query;
  const { properties } = patternExpression(span, {
    isUnordered: literal(true, span),
  }) as typeof query;
  return { ...query, properties: [...query.properties, ...properties] };
}

/** Only the function itself checks and converts its settings. */
function hasValidSettings({ name, arguments: [, first, second] }: ScoreCall): boolean {
  const isUpTo = (setting: Expression | undefined, max: number): boolean =>
    setting?.type === 'Number' && setting.value >= 0 && setting.value <= max;
  if (name === 'bm25') return isUpTo(first, Infinity) && isUpTo(second, 1);
  return name === 'fulltext' || first?.type === 'Boolean';
}

export function isCountFor(node: PlanNode, { arguments: [counts] }: ScoreCall): node is CountNode {
  return node.type === 'count' && counts?.type === 'Reference' && counts.name === node.variable;
}

/** Whether a node is `FILTER score > 0`, which excludes non-matching rows. */
export function isAboveZero(node: PlanNode, score: ScoreCall, between: Pipeline): boolean {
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
    const rows = estimateSearch(
      scan,
      index,
      patternExpression(span, { condition: own.query }),
      context,
    );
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
