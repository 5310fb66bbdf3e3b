import { isObject, type Value } from '@themisdb/base';
import { jsonUnitsLeft, stringifyJson } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import { wholeText, type Analyzer } from './analyzer.ts';
import { invalidAnalyzer } from './options.ts';
import { tokenizerOf } from './tokenizers.ts';

/** The locales of the built-in text analyzers, which lowercase, remove accents and stem, as in ArangoDB. */
const textLocales = ['de', 'en', 'es', 'fi', 'fr', 'it', 'nl', 'no', 'pt', 'ru', 'sv', 'zh'];

/** The default analyzer for full-text search. */
export const defaultTextAnalyzer = 'text_en';

const identity: Analyzer = { definition: 'identity', tokens: (text) => wholeText(text) };

const builtIn = new Map<string, Analyzer>([
  ['identity', identity],
  ...textLocales.map((locale): [string, Analyzer] => {
    const definition = `text_${locale}`;
    return [definition, { definition, tokens: tokenizerOf(textDefinition(locale)) }];
  }),
]);

function textDefinition(locale: string): Value {
  return { type: 'text', properties: { locale } };
}

/** Names of the analyzers that need no definition. */
export const analyzerNames: readonly string[] = [...builtIn.keys()];

/** The number of custom analyzers to cache. Each memoizes a few megabytes of words. */
const definedMax = 32;
const defined = new LRUCache<string, Analyzer>({ max: definedMax });
/**
 * Caches analyzers by the identity of their definition, so that a scan need not serialize it for every
 * row.
 */
const byIdentity = new LRUCache<object, Analyzer>({ max: definedMax });
const definitionUnitsMax = 256 * 1024;

/**
 * Returns the analyzer for a built-in name or a definition.
 *
 * @throws INVALID_ANALYZER
 * @example
 * analyzerOf('text_de');
 * analyzerOf({ type: 'ngram', properties: { min: 3, max: 3 } });
 */
export function analyzerOf(definition: Value): Analyzer {
  if (typeof definition === 'string') {
    const found = builtIn.get(definition);
    if (found !== undefined) return found;
    throw invalidAnalyzer(
      `There is no analyzer "${definition.slice(0, 50)}". There are ${analyzerNames.join(', ')}; others are given by an object with "type" and "properties".`,
    );
  }
  if (!isObject(definition)) {
    throw invalidAnalyzer('An analyzer is given by its name, or by an object that defines it.');
  }
  let analyzer = byIdentity.get(definition);
  if (analyzer !== undefined) return analyzer;
  if (jsonUnitsLeft(definition, definitionUnitsMax) < 0)
    throw invalidAnalyzer(
      `The definition of an analyzer may have ${definitionUnitsMax} characters.`,
    );
  const key = stringifyJson(definition);
  analyzer = defined.get(key);
  if (analyzer === undefined) {
    analyzer = { definition, tokens: tokenizerOf(definition) };
    defined.set(key, analyzer);
  }
  byIdentity.set(definition, analyzer);
  return analyzer;
}
