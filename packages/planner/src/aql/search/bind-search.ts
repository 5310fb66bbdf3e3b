import type { ArrayComparison, Binary, Expression, FunctionCall } from '@themisdb/expression';
import { isNumber, type Value } from '@themisdb/base';
import { defaultTextAnalyzer } from '@themisdb/models';
import { phraseArguments } from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import { bindExpression } from '../bind-expression.ts';
import type { BindSite } from '../bind-site.ts';
import { variablesOf } from '../../plan/variables.ts';
import { bindAnalyzer, declaredAnalyzer } from './analyzer.ts';
import { bindFulltextTerms, searchedAttributes } from './bind-fulltext.ts';
import {
  call,
  list,
  literal,
  patternExpression,
  type SearchTerm,
} from '../../plan/search/search-term.ts';

/** The context of a subexpression of SEARCH. */
interface SearchScope {
  readonly site: BindSite;
  /** The variable whose documents are searched. */
  readonly variable: string;
  /** The analyzer of the enclosing ANALYZER() call. */
  readonly analyzer: Value | undefined;
  /** The product of the enclosing BOOST() factors. */
  readonly boost: Expression | undefined;
  /** Whether the subexpression is negated, in which case its terms do not contribute to the score. */
  readonly isNegated: boolean;
  readonly found: SearchTerm[];
}

export interface BoundSearch {
  readonly condition: Expression;
  readonly searched: readonly SearchTerm[];
}

/**
 * Translates a SEARCH expression to an ordinary condition. FILTER compares an attribute as a whole, whereas SEARCH
 * compares its analyzed tokens and each array element. Such comparisons become calls to `matches`. All other
 * expressions mean the same in both clauses.
 */
export function bindSearch(node: Expression, variable: string, site: BindSite): BoundSearch {
  const found: SearchTerm[] = [];
  const around = {
    site,
    variable,
    analyzer: undefined,
    boost: undefined,
    isNegated: false,
    found,
  };
  return { condition: bindCondition(node, around), searched: found };
}

function bindCondition(node: Expression, around: SearchScope): Expression {
  if (node.type === 'Binary') {
    if (node.operator !== '&&' && node.operator !== '||') return bindComparison(node, around);
    const [left, right] = [bindCondition(node.left, around), bindCondition(node.right, around)];
    return { ...node, left, right };
  }
  if (node.type === 'Unary' && node.operator === '!') {
    const operand = bindCondition(node.operand, { ...around, isNegated: !around.isNegated });
    return { ...node, operand };
  }
  if (node.type === 'ArrayComparison') return bindArrayComparison(node, around);
  if (node.type === 'FunctionCall') return bindSearchCall(node, around);
  return bindExpression(node, around.site);
}

/** Builds a condition that matches a pattern against the tokens of one attribute. */
function matches(
  text: Expression,
  parts: Readonly<Record<string, Expression | undefined>>,
  around: SearchScope,
  analyzer: Value = around.analyzer ?? 'identity',
): Expression {
  const { span } = text;
  const pattern = patternExpression(span, parts);
  const { steps } = asAccess(text)!;
  return matchesAcross([{ text, steps, pattern, analyzer, boost: literal(1, span) }], around);
}

/** Builds a condition that matches a pattern against the combined tokens of one or more attributes. */
function matchesAcross(terms: readonly SearchTerm[], around: SearchScope): Expression {
  const { span } = terms[0]!.text;
  if (!around.isNegated)
    around.found.push(...terms.map((term) => ({ ...term, boost: boosted(term.boost, around) })));
  return call(
    'matches',
    span,
    terms.flatMap(({ text, pattern, analyzer }) => [text, pattern, literal(analyzer, span)]),
  );
}

function boosted(own: Expression, { boost }: SearchScope): Expression {
  if (boost === undefined) return own;
  return { type: 'Binary', span: own.span, operator: '*', left: boost, right: own };
}

function isSearched(node: Expression, { variable }: SearchScope): boolean {
  const access = asAccess(node);
  return access?.variable === variable && access.steps.length > 0;
}

function not(operand: Expression): Expression {
  return { type: 'Unary', span: operand.span, operator: '!', operand };
}

const flipped: Readonly<Record<string, Binary['operator']>> = {
  '==': '==',
  '!=': '!=',
  '<': '>',
  '<=': '>=',
  '>': '<',
  '>=': '<=',
};

function bindComparison(node: Binary, around: SearchScope): Expression {
  const left = bindExpression(node.left, around.site);
  const right = bindExpression(node.right, around.site);
  const plain: Expression = { ...node, left, right };
  if (isSearched(left, around) && !variablesOf(right).has(around.variable)) {
    return bindOperator(node.operator, left, right, around) ?? plain;
  }
  if (!isSearched(right, around) || variablesOf(left).has(around.variable)) return plain;
  // "word" IN d.tags is equivalent to d.tags == "word".
  const membership = { IN: '==', 'NOT IN': '!=' } as const;
  const operator = membership[node.operator as 'IN'] ?? flipped[node.operator];
  return operator === undefined ? plain : (bindOperator(operator, right, left, around) ?? plain);
}

function bindOperator(
  operator: Binary['operator'],
  text: Expression,
  value: Expression,
  around: SearchScope,
): Expression | undefined {
  const { span } = value;
  const negated = { ...around, isNegated: !around.isNegated };
  const bound = (isInclusive: boolean): Expression =>
    list(span, [value, literal(isInclusive, span)]);
  switch (operator) {
    case '==':
      return matches(text, { TERMS: list(span, [value]) }, around);
    case '!=':
      return not(matches(text, { TERMS: list(span, [value]) }, negated));
    case 'IN':
      return matches(text, { TERMS: value }, around);
    case 'NOT IN':
      return not(matches(text, { TERMS: value }, negated));
    case 'LIKE':
      return matches(text, { WILDCARD: value }, around);
    case 'NOT LIKE':
      return not(matches(text, { WILDCARD: value }, negated));
    case '<':
    case '<=':
      return matches(text, { BELOW: bound(operator === '<=') }, around);
    case '>':
    case '>=':
      return matches(text, { ABOVE: bound(operator === '>=') }, around);
    default:
      return undefined;
  }
}

/** Binds quantified comparisons such as `words ALL IN d.text`. */
function bindArrayComparison(node: ArrayComparison, around: SearchScope): Expression {
  const right = bindExpression(node.right, around.site);
  const left = bindExpression(node.left, around.site);
  if (!isSearched(right, around)) return { ...node, left, right };
  const { kind, count } = node.quantifier;
  const { span } = node;
  const isNegative = node.operator === '!=' || node.operator === 'NOT IN';
  const isEqual = node.operator === '==' || node.operator === 'IN';
  if ((!isNegative && !isEqual) || (isNegative && count !== undefined)) {
    throw around.site.context.notImplemented(span, `${kind} ${node.operator} in SEARCH`);
  }
  // `ALL !=` is rewritten to `NONE ==`, `NONE !=` to `ALL ==`, and `ANY !=` to the negation of `ALL ==`.
  const isNone = kind === (isNegative ? 'ALL' : 'NONE') || (isNegative && kind === 'ANY');
  const needsAll = kind === 'ALL' ? isEqual : isNegative;
  const min =
    count !== undefined
      ? bindExpression(count, around.site)
      : literal(needsAll ? 'all' : 'any', span);
  const inner = isNone ? { ...around, isNegated: !around.isNegated } : around;
  const found = matches(right, { TERMS: left, MIN: min }, inner);
  return isNone ? not(found) : found;
}

/** Binds functions that exist only in SEARCH or have a different meaning there. */
function bindSearchCall(node: FunctionCall, around: SearchScope): Expression {
  const { site } = around;
  const { context } = site;
  const { name } = node;
  const [first, ...others] = node.arguments;
  if (first === undefined) return bindExpression(node, site);
  switch (name) {
    case 'ANALYZER':
      mustHave(node, 2, site);
      // ArangoDB requires an analyzer for geo conditions. Here it has no effect.
      if (others[0]!.type === 'String' && geoAnalyzers.has(others[0].value))
        return bindCondition(first, around);
      return bindCondition(first, { ...around, analyzer: bindAnalyzer(others[0]!, context) });
    case 'BOOST': {
      mustHave(node, 2, site);
      const boost = boosted(bindExpression(others[0]!, site), around);
      return bindCondition(first, { ...around, boost });
    }
    case 'MIN_MATCH': {
      const conditions = node.arguments.slice(0, -1).map((each) => bindCondition(each, around));
      return { ...node, arguments: [...conditions, bindExpression(node.arguments.at(-1)!, site)] };
    }
    case 'EXISTS':
      return bindExists(node, site);
    default:
      return bindTextTest(node, around) ?? bindExpression(node, site);
  }
}

/** Binds `PHRASE(d.text, …)` and similar calls. Undefined if the call is not a token condition on an attribute. */
function bindTextTest(node: FunctionCall, around: SearchScope): Expression | undefined {
  const { name, span } = node;
  const { site } = around;
  if (name === 'FULLTEXT') {
    const found = bindFulltextTerms(node, site, around.analyzer);
    return found?.variable === around.variable ? matchesAcross(found.terms, around) : undefined;
  }
  if (!textTests.has(name)) return undefined;
  const [first, ...given] = node.arguments;
  const text = first && bindExpression(first, site);
  if (text === undefined || !isSearched(text, around)) return undefined;
  const bind = (each: Expression): Expression => bindExpression(each, site);
  const { collection } = site.context.loops.get(around.variable)!;
  const ofWords =
    around.analyzer ?? declaredAnalyzer(collection, asAccess(text)!.steps) ?? defaultTextAnalyzer;
  const own = (analyzer: Expression | undefined): Value =>
    analyzer === undefined ? ofWords : bindAnalyzer(analyzer, site.context);
  switch (name) {
    case 'PHRASE': {
      mustHave(node, 2, site, Infinity);
      const { parts, analyzer } = phraseArguments(given);
      return matches(text, { PHRASE: list(span, parts.map(bind)) }, around, own(analyzer));
    }
    case 'NGRAM_MATCH':
    case 'MINHASH_MATCH': {
      mustHave(node, 2, site, 4);
      const [target, second, third] = given;
      // The threshold before the analyzer is optional.
      const isShort = third === undefined && second !== undefined && !isNumeric(second, site);
      const [threshold, analyzer] = isShort ? [undefined, second] : [second, third];
      const share = threshold === undefined ? literal(0.7, span) : bind(threshold);
      return matches(text, { [name]: list(span, [bind(target!), share]) }, around, own(analyzer));
    }
    case 'STARTS_WITH': {
      mustHave(node, 2, site, 3);
      const [prefixes, min] = given;
      return matches(text, { STARTS_WITH: bind(prefixes!), MIN: min && bind(min) }, around);
    }
    case 'LIKE':
      mustHave(node, 2, site);
      return matches(text, { WILDCARD: bind(given[0]!) }, around);
    default:
      mustHave(node, 3, site, 6);
      return matches(text, { [name]: list(span, given.map(bind)) }, around);
  }
}

function isNumeric(node: Expression, { context }: BindSite): boolean {
  if (node.type !== 'BindParameter') return node.type === 'Number';
  return isNumber(context.param(node.name, node.span, 'structural'));
}

const geoAnalyzers: ReadonlySet<string> = new Set(['geojson', 'geopoint', 'geo_s2']);

const textTests: ReadonlySet<string> = new Set([
  'PHRASE',
  'NGRAM_MATCH',
  'MINHASH_MATCH',
  'STARTS_WITH',
  'LIKE',
  'LEVENSHTEIN_MATCH',
  'IN_RANGE',
]);

/** Functions that always match tokens, both inside and outside SEARCH. */
const wordTests: ReadonlySet<string> = new Set([
  'PHRASE',
  'NGRAM_MATCH',
  'MINHASH_MATCH',
  'FULLTEXT',
]);

/** Binds a token-matching function in a FILTER, on an attribute of a scanned document. */
export function bindWordTest(node: FunctionCall, site: BindSite): Expression | undefined {
  if (!wordTests.has(node.name)) return undefined;
  let [root] = node.name === 'FULLTEXT' ? searchedAttributes(node) : node.arguments;
  while (root?.type === 'Member' || root?.type === 'BoundMember') root = root.object;
  const variable = root?.type === 'Reference' ? site.scope.resolve(root.name) : undefined;
  if (variable === undefined || !site.context.loops.has(variable)) return undefined;
  return bindTextTest(node, {
    site,
    variable,
    analyzer: undefined,
    boost: undefined,
    isNegated: true,
    found: [],
  });
}

/**
 * Binds `EXISTS(d.a.b, type)` to a call with three arguments: the object, the attribute name and the
 * type.
 */
function bindExists(node: FunctionCall, site: BindSite): Expression {
  mustHave(node, 1, site, 3);
  const [first, type] = node.arguments;
  const text = bindExpression(first!, site);
  if (text.type !== 'Member') {
    throw site.context.error(
      'AQL_INVALID_ARGUMENT',
      first!.span,
      'EXISTS() takes an attribute, such as d.name.',
    );
  }
  const { span } = node;
  const given = [text.object, literal(text.name, span)];
  return call('exists', span, type === undefined ? given : [...given, bindExpression(type, site)]);
}

function mustHave(node: FunctionCall, min: number, { context }: BindSite, max: number = min): void {
  const given = node.arguments.length;
  if (given >= min && given <= max) return;
  const wanted =
    max === Infinity ? `at least ${min}` : min === max ? String(min) : `${min} to ${max}`;
  throw context.error(
    'AQL_FUNCTION_ARGUMENTS',
    node.span,
    `${node.name}() takes ${wanted} arguments in SEARCH, ${given} given.`,
    { function: node.name, given, min, ...(max === Infinity ? {} : { max }) },
  );
}
