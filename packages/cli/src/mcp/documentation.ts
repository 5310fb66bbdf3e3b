import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The packed package has the pages in the same place. */
const folder = fileURLToPath(new URL('../../../../docs', import.meta.url));
/** A longer section is divided between its lines. */
const passageCharactersMax = 3000;
/** The usual parameters of BM25. */
const bm25 = { k1: 1.2, b: 0.75 };

interface Passage {
  /** The page and its heading. */
  readonly source: string;
  readonly text: string;
  readonly terms: readonly string[];
}

let allPassages: readonly Passage[] | undefined;

/** Returns the passages of the documentation that match best, by BM25. */
export function searchDocumentation(query: string, count: number): Passage[] {
  const passages = (allPassages ??= readPassages());
  const averageLength =
    passages.reduce((sum, { terms }) => sum + terms.length, 0) / passages.length;
  const scores = new Map<Passage, number>();
  for (const term of new Set(termsOf(query))) {
    const matches = passages.filter(({ terms }) => terms.includes(term));
    const rarity = Math.log(1 + (passages.length - matches.length + 0.5) / (matches.length + 0.5));
    for (const passage of matches) {
      const frequency = passage.terms.filter((each) => each === term).length;
      const damping = bm25.k1 * (1 - bm25.b + (bm25.b * passage.terms.length) / averageLength);
      scores.set(
        passage,
        (scores.get(passage) ?? 0) + (rarity * frequency) / (frequency + damping),
      );
    }
  }
  return [...scores.keys()].sort((a, b) => scores.get(b)! - scores.get(a)!).slice(0, count);
}

function readPassages(): Passage[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => path.endsWith('.md') && !/^(internals\/|dependencies)/.test(path))
    .flatMap((path) => passagesOf(path, readFileSync(join(folder, path), 'utf8')));
}

function passagesOf(path: string, page: string): Passage[] {
  const headingOf = (text: string): string => text.split('\n', 1)[0]!.replace(/^#+ /, '');
  const wholeLines = new RegExp(`[^]{1,${passageCharactersMax}}(?:\\n|$)`, 'g');
  return page.split(/^(?=#{2,3} )/m).flatMap((section) => {
    const titles = [...new Set([headingOf(page), headingOf(section)])].join(' > ');
    return (section.match(wholeLines) ?? []).map((text) => ({
      source: `docs/${path}: ${titles}`,
      text: text.trim(),
      terms: termsOf(`${titles} ${text}`),
    }));
  });
}

/** Dropping the commonest endings lets "policies" find "policy". */
function termsOf(text: string): string[] {
  const words = text.toLowerCase().match(/\w+/g) ?? [];
  return words.map((word) => word.replace(/(?<=\w{3})(ies|ing|es|ed|[esy])$/, ''));
}
