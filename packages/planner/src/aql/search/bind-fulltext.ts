import type { Expression, FunctionCall } from '@themisdb/expression';
import { isArray, isObject, type Value } from '@themisdb/base';
import { defaultTextAnalyzer, isFuzziness } from '@themisdb/models';
import { asAccess } from '../../plan/attribute-access.ts';
import { literal, patternExpression, type SearchTerm } from '../../plan/search/search-term.ts';
import { bindExpression } from '../bind-expression.ts';
import type { BindSite } from '../bind-site.ts';
import { analyzerNamed, declaredAnalyzer, mustBeConstant } from './analyzer.ts';

/**
 * Returns the attributes in the first argument of FULLTEXT(), which is one attribute or an array
 * literal.
 */
export function searchedAttributes({ arguments: [first] }: FunctionCall): readonly Expression[] {
  if (first === undefined) return [];
  return first.type === 'Array' ? first.elements : [first];
}

/**
 * Binds `FULLTEXT(attributes, words, options)` to one term per attribute.
 *
 * @param enclosing The analyzer of the enclosing ANALYZER() call.
 * @returns The loop variable and the terms. Undefined unless all attributes belong to the variable of
 * one FOR over a collection.
 */
export function bindFulltextTerms(
  node: FunctionCall,
  site: BindSite,
  enclosing?: Value,
): { readonly variable: string; readonly terms: readonly SearchTerm[] } | undefined {
  const { context } = site;
  const { span } = node;
  const [, words, options] = node.arguments;
  if (words === undefined || node.arguments.length > 3) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      span,
      'FULLTEXT() takes an attribute, the words to search for, and an optional options object: FULLTEXT(d.text, "words", { match: "any" }).',
      { function: 'FULLTEXT', given: node.arguments.length, min: 2, max: 3 },
    );
  }
  const attributes = searchedAttributes(node);
  const { match, fuzzy, boosts, analyzer } = readOptions(options, attributes.length, site);
  const texts = attributes.map((each) => bindExpression(each, site));
  const accesses = texts.map(asAccess);
  const variable = accesses[0]?.variable;
  const loop = variable === undefined ? undefined : context.loops.get(variable);
  const isOfLoop = accesses.every(
    (each) => each !== undefined && each.variable === variable && each.steps.length > 0,
  );
  if (loop === undefined || !isOfLoop) return undefined;
  const pattern = patternExpression(span, {
    FULLTEXT: bindExpression(words, site),
    MIN: literal(match, span),
    FUZZY: fuzzy === false ? undefined : literal(fuzzy, span),
  });
  const terms = texts.map((text, i): SearchTerm => {
    const { steps } = accesses[i]!;
    const own = analyzer ?? enclosing ?? declaredAnalyzer(loop.collection, steps);
    const boost = literal(boosts[i]!, span);
    return { text, steps, pattern, analyzer: own ?? defaultTextAnalyzer, boost };
  });
  return { variable: variable!, terms };
}

interface Options {
  readonly match: Value;
  readonly fuzzy: Value;
  readonly boosts: readonly Value[];
  readonly analyzer: Value | undefined;
}

function readOptions(node: Expression | undefined, count: number, { context }: BindSite): Options {
  const given =
    node === undefined ? {} : mustBeConstant(node, 'The options of FULLTEXT()', context);
  const refuse = (why: string): Error => context.error('AQL_INVALID_ARGUMENT', node!.span, why);
  if (typeof given === 'string') {
    throw refuse(
      'FULLTEXT() takes no collection here: write FOR d IN collection FILTER FULLTEXT(d.text, "words").',
    );
  }
  const ones = new Array<Value>(count).fill(1);
  const {
    match = 'all',
    fuzzy = false,
    boosts = ones,
    analyzer,
    ...others
  } = isObject(given) ? given : { given };
  if (Object.keys(others).length > 0 || (match !== 'all' && match !== 'any'))
    throw refuse(
      'The options of FULLTEXT() are match ("all" or "any"), fuzzy, boosts and analyzer.',
    );
  if (!isFuzziness(fuzzy))
    throw refuse('Option fuzzy of FULLTEXT() must be true, false, 0, 1 or 2.');
  const isBoost = (each: Value): boolean => typeof each === 'number' && each > 0 && each <= 1e6;
  if (!isArray(boosts) || boosts.length !== count || !boosts.every(isBoost)) {
    throw refuse(
      'Option boosts of FULLTEXT() must be an array with one number per attribute, each above 0 and at most 1000000.',
    );
  }
  const named = analyzer === undefined ? undefined : analyzerNamed(analyzer, node!.span, context);
  return { match, fuzzy, boosts, analyzer: named };
}
