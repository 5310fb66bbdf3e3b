import type { Expression, FunctionCall } from '@themisdb/aql';
import { isObject, type Value } from '@themisdb/base';
import { bindExpression } from '../bind-expression.ts';
import type { BindSite } from '../bind-site.ts';
import { analyzerNamed, mustBeConstant } from './analyzer.ts';
import { literal } from '../../plan/search/search-term.ts';

/** The words of `FULLTEXT(d.text, words, {match, analyzer})` as parts of a pattern, and the analyzer if one is given. */
export function bindFulltextArguments(
  node: FunctionCall,
  site: BindSite,
): { readonly parts: Readonly<Record<string, Expression>>; readonly analyzer: Value | undefined } {
  const { context } = site;
  const [first, words, options] = node.arguments;
  if (first === undefined || words === undefined || node.arguments.length > 3) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      node.span,
      'FULLTEXT() takes an attribute, the words to search for, and an optional options object: FULLTEXT(d.text, "words", { match: "any" }).',
      { function: 'FULLTEXT', given: node.arguments.length, min: 2, max: 3 },
    );
  }
  const given =
    options === undefined ? {} : mustBeConstant(options, 'The options of FULLTEXT()', context);
  const { match = 'all', analyzer, ...others } = isObject(given) ? given : { given };
  const isKnown = Object.keys(others).length === 0 && (match === 'all' || match === 'any');
  if (!isKnown) {
    throw context.error(
      'AQL_INVALID_ARGUMENT',
      options!.span,
      typeof given === 'string'
        ? 'FULLTEXT() takes no collection here: write FOR d IN collection FILTER FULLTEXT(d.text, "words").'
        : 'The options of FULLTEXT() are match ("all" or "any") and analyzer.',
    );
  }
  const parts = { FULLTEXT: bindExpression(words, site), MIN: literal(match, node.span) };
  if (analyzer === undefined) return { parts, analyzer };
  return { parts, analyzer: analyzerNamed(analyzer, options!.span, context) };
}
