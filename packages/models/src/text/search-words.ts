import { themisError } from '@themisdb/protocol';
import type { Analyzer } from './analyzer.ts';
import type { PatternLeaf } from './pattern.ts';
import { exactly, startingWith } from './term-test.ts';

/** Matches one item of search box syntax: a word or a quoted phrase, optionally preceded by a minus. */
const wanted = /(?<=^|\s)(-?)"([^"]*)"?|(?<=^|\s)(-?)(\S+)/g;

/**
 * Parses search box syntax such as `solar "flat roof" panel* -wind`: quotes mark a phrase, a trailing
 * star a prefix, and a minus an exclusion. @throws LIMIT_EXCEEDED if the search is too long.
 */
export function searchWords(text: string, analyzer: Analyzer): readonly PatternLeaf[] {
  checkLength(text);
  const leaves = new Map<string, PatternLeaf>();
  for (const [, minusPhrase, phrase, minusWord, word] of text.matchAll(wanted)) {
    const isExcluded = (minusPhrase ?? minusWord) === '-' ? ({ isExcluded: true } as const) : {};
    const isPrefix = word?.endsWith('*') === true;
    const tokens = [...analyzer.tokens(phrase ?? word!)];
    const add = (name: string, leaf: PatternLeaf): void => {
      leaves.set(`${isExcluded.isExcluded === true ? '-' : '+'}${name}`, {
        ...leaf,
        ...isExcluded,
      });
    };
    if (phrase !== undefined && tokens.length > 1) {
      const parts = tokens.map(({ term, position }) => ({
        test: exactly([term]),
        offset: position,
      }));
      add(JSON.stringify(parts.map(({ test, offset }) => [test.terms, offset])), {
        type: 'phrase',
        parts,
      });
      continue;
    }
    for (const [i, { term }] of tokens.entries()) {
      const isStart = isPrefix && i === tokens.length - 1;
      const test = isStart ? startingWith(term) : exactly([term]);
      add(isStart ? `${term}*` : term, { type: 'terms', test });
    }
  }
  return [...leaves.values()];
}

const unitsMax = 65_536;

/** @throws LIMIT_EXCEEDED if the search text is too long. */
export function checkLength(text: string): void {
  if (text.length <= unitsMax) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `A search text has ${text.length} characters; ${unitsMax} are allowed.`,
    details: { limit: unitsMax },
  });
}
