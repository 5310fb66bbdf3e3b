import { isArray, type Value } from '@themisdb/base';
import { textIndex } from '@themisdb/models';
import { stringifyJson } from '@themisdb/protocol';
import { clausesOfQuery, positionalTestOf } from '@themisdb/sql';
import type { IndexInfo } from '@themisdb/catalog';
import { literalValue, operandsOf, asStrictCall } from '@themisdb/expression';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import type { Expression, FunctionCall } from '../../plan/expression.ts';
import type { ScanNode } from '../../plan/node.ts';
import { list, literal, patternExpression } from '../../plan/search/search-term.ts';
import { variablesOf } from '../../plan/variables.ts';
import type { RuleContext } from '../rule.ts';
import { aqlText } from '../../plan/show.ts';

/** A condition that a text index can evaluate. */
export interface TextCondition {
  /** The condition in the index's format (`TextQuery.condition` in `@themisdb/models`). */
  readonly query: Expression;
  /** Whether the index returns no false positives. */
  readonly isExact: boolean;
  /** For EXPLAIN. */
  readonly text: string;
}

/** The indexes that could serve a scan. */
export function textIndexesOf({ collection, hint }: ScanNode): readonly IndexInfo[] {
  if (hint?.disable === true) return [];
  return collection.indexes.filter(
    ({ type, state, name }) =>
      type === textIndex.type &&
      state === 'ready' &&
      (hint === undefined || hint.names.length === 0 || hint.names.includes(name)),
  );
}

/** Translates a condition to an index query. Undefined if the index cannot evaluate some part of it. */
export function textConditionOf(
  node: Expression,
  scan: ScanNode,
  index: IndexInfo,
  context: RuleContext,
): TextCondition | undefined {
  const { span } = node;
  if (node.type === 'Binary' && (node.operator === '&&' || node.operator === '||')) {
    const left = textConditionOf(node.left, scan, index, context);
    const right = left && textConditionOf(node.right, scan, index, context);
    if (right === undefined) return undefined;
    const isAll = node.operator === '&&';
    return {
      query: patternExpression(span, {
        [isAll ? 'all' : 'any']: list(span, [left!.query, right.query]),
      }),
      isExact: left!.isExact && right.isExact,
      text: `(${left!.text} ${isAll ? 'and' : 'or'} ${right.text})`,
    };
  }
  const [test, search, query] = operandsOf(node, 'searched');
  if (search !== undefined) {
    const found = textConditionOf(search, scan, index, context);
    if (found === undefined) return undefined;
    const [vector] = asStrictCall(test!)?.arguments ?? [];
    const isStored = vector !== undefined && asAccess(vector) !== undefined;
    const { parameters } = context;
    const isExact =
      query !== undefined &&
      (isStored
        ? parameters.assume('positional search', [query], isDecidedByPositions)
        : parameters.assume('plain search', [query], isPlainSearch));
    return { ...found, isExact };
  }
  if (node.type !== 'FunctionCall' || node.name !== 'matches') return undefined;
  const attributes: SearchedAttribute[] = [];
  for (let i = 0; i < node.arguments.length; i += 3) {
    const [text, pattern, analyzer] = node.arguments.slice(i);
    const steps = indexedSteps(text!, analyzer!, scan, index);
    if (steps === undefined || variablesOf(pattern!).has(scan.variable)) return undefined;
    attributes.push({ steps, pattern: pattern! });
  }
  return { ...conditionAcross(attributes), isExact: isTextual(attributes[0]!.pattern, context) };
}

function isPlainSearch([query]: readonly unknown[]): boolean {
  return typeof query === 'string' && clausesOfQuery(query).isExact;
}

function isDecidedByPositions([query]: readonly unknown[]): boolean {
  if (typeof query !== 'string') return false;
  return clausesOfQuery(query).isExact || positionalTestOf(query) !== undefined;
}

export interface SearchedAttribute {
  readonly steps: readonly string[];
  readonly pattern: Expression;
}

/**
 * Builds the index condition for one search over one or more attributes. Each searched word may occur in
 * any of the attributes.
 */
export function conditionAcross(
  attributes: readonly SearchedAttribute[],
): Omit<TextCondition, 'isExact'> {
  const { pattern } = attributes[0]!;
  const { span } = pattern;
  const parts = attributes.map(({ steps }) =>
    patternExpression(span, { path: literal(steps, span), pattern }),
  );
  return {
    query: parts.length === 1 ? parts[0]! : patternExpression(span, { across: list(span, parts) }),
    text: `${patternText(pattern)} in ${attributes.map(({ steps }) => steps.join('.')).join(', ')}`,
  };
}

/** The path of an attribute, if the index covers it with the same analyzer. */
export function indexedSteps(
  text: Expression,
  analyzer: Expression,
  scan: ScanNode,
  { paths, params }: IndexInfo,
): readonly string[] | undefined {
  const access = asAccess(text);
  if (access?.variable !== scan.variable) return undefined;
  const wanted = literalValue(analyzer);
  if (wanted === undefined || !sameAnalyzer(wanted, params['analyzer']!)) return undefined;
  return paths.some(({ steps }) => sameSteps(steps, access.steps)) ? access.steps : undefined;
}

export function sameAnalyzer(a: Value, b: Value): boolean {
  return stringifyJson(a) === stringifyJson(b);
}

/** Whether a pattern can only match strings. Numbers and null are not in the index. */
function isTextual(pattern: Expression, context: RuleContext): boolean {
  if (pattern.type !== 'Object') return false;
  const [first] = pattern.properties;
  if (first?.type !== 'NamedProperty') return false;
  const { name, value } = first;
  if (name === 'TERMS') return isTexts(value, context);
  if (!['BELOW', 'ABOVE', 'IN_RANGE'].includes(name)) return true;
  return value.type === 'Array' && isText(value.elements[0]!, context);
}

function isTexts(node: Expression, context: RuleContext): boolean {
  if (node.type === 'Array') return node.elements.every((element) => isText(element, context));
  // The binder turns a long literal into a parameter named `@#…`. Unlike a real parameter, it has the
  // same value in every execution of the plan.
  if (node.type === 'Reference' && node.name.startsWith('@#')) {
    const value = context.parameters.getTyped(node.name.slice(1));
    return isArray(value) && value.every((each) => typeof each === 'string');
  }
  return isTokens(node, context);
}

function isText(node: Expression, context: RuleContext): boolean {
  if (node.type === 'String') return true;
  // A plan is only reused for parameters of the same types.
  if (node.type === 'Reference' && node.name.startsWith('@'))
    return typeof context.parameters.getTyped(node.name.slice(1)) === 'string';
  return node.type === 'Index' && isTokens(node.object, context);
}

/** Whether a node is `TOKENS("a text", analyzer)`, which returns only strings. */
function isTokens(node: Expression, context: RuleContext): boolean {
  if (node.type !== 'FunctionCall' || !/^TOKENS(_FLAT)?$/.test(node.name)) return false;
  return isText(node.arguments[0]!, context);
}

/** Formats `{ PHRASE: ["solar panel"] }` as `PHRASE "solar panel"`. */
function patternText(pattern: Expression): string {
  if (pattern.type !== 'Object') return 'words';
  const named = pattern.properties.filter((property) => property.type === 'NamedProperty');
  const [first, second] = named;
  const shown = first === undefined ? '' : aqlText(first.value).replaceAll('`', '');
  const what = shown.length > 60 ? `${shown.slice(0, 60)}…` : shown.replace(/^\[([^,]*)\]$/, '$1');
  const min = second?.value.type === 'String' ? ` (${second.value.value})` : '';
  const fuzzy = named.some(({ name }) => name === 'FUZZY') ? ' fuzzy' : '';
  return `${first?.name ?? ''} ${what}${min}${fuzzy}`;
}

export type ScoreCall = FunctionCall & { readonly name: 'fulltext' | 'bm25' | 'tfidf' };

export function isScore(node: Expression): node is ScoreCall {
  return node.type === 'FunctionCall' && ['fulltext', 'bm25', 'tfidf'].includes(node.name);
}
