import { LRUCache } from 'lru-cache';
import type { Steps } from '@themisdb/base';
import { parse, parseIncrementally, visit, type Query } from '@themisdb/aql';
import { queryAccess } from './query-access.ts';
import type { ParsedQuery } from './contract/query-engine.ts';

/** Lists the collections and bind parameters of a syntax tree, without consulting the catalog. */
export function parsedQuery(ast: Query): ParsedQuery {
  const bindParameters = new Set<string>();
  visit(ast, {
    enter(node) {
      if (node.type === 'CollectionParameter') bindParameters.add(node.key);
      if (node.type === 'BindParameter') bindParameters.add(node.name);
    },
  });
  const { reads, writes } = queryAccess(ast);
  const collections = [...new Set([...reads, ...writes])].sort();
  return { ast, collections, bindParameters: [...bindParameters].sort() };
}

/** An LRU cache of syntax trees, so that routing, planning and execution parse a query only once. */
export class SyntaxTreeCache {
  readonly #textLengthMax: number;
  readonly #trees = new LRUCache<string, Query>({ maxSize: keptLengthMax });
  #last: { readonly text: string; readonly tree: Query } | undefined;

  constructor(textLengthMax: number) {
    this.#textLengthMax = textLengthMax;
  }

  /** Returns the syntax tree of `text`. Throws the errors of `parse`. */
  of(text: string): Query {
    // Routing, authorization and planning ask for the same text one after another.
    if (text === this.#last?.text) return this.#last.tree;
    const tree =
      this.#trees.get(text) ??
      this.#keep(text, parse(text, { textLengthMax: this.#textLengthMax }));
    this.#last = text.length < longTextMin ? { text, tree } : undefined;
    return tree;
  }

  /** Whether `of` returns quickly, because the text is short or cached. */
  isQuick(text: string): boolean {
    return text.length < longTextMin || this.#trees.get(text) !== undefined;
  }

  /** Like `of`, but yields periodically while parsing a long text. */
  *read(text: string): Steps<Query> {
    if (this.isQuick(text)) return this.of(text);
    const tree = yield* parseIncrementally(text, { textLengthMax: this.#textLengthMax });
    return this.#keep(text, tree);
  }

  #keep(text: string, tree: Query): Query {
    // Cap the entry's size, so that even a text larger than the whole cache is kept until the next
    // insertion.
    this.#trees.set(text, tree, { size: Math.min(Math.max(text.length, 1), keptLengthMax) });
    return tree;
  }
}

/** Texts of at least this length are parsed in time slices. Shorter ones take only a few milliseconds. */
const longTextMin = 16 * 1024;

/** The total length of the cached texts. A tree takes about fifty times the memory of its text. */
const keptLengthMax = 256 * 1024;
