import { parse, parseInPieces, visit, type Query } from '@themisdb/aql';
import { ClockCache } from './clock-cache.ts';
import { queryAccess } from './query-access.ts';
import type { ParsedQuery } from './query-engine.ts';

/** What a tree says before any name is looked up. */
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

/** The trees of the texts asked for last, so that all who look at one query parse it once. */
export class SyntaxTrees {
  readonly #textLengthMax: number;
  readonly #trees = new ClockCache<Query>(keptLengthMax);

  constructor(textLengthMax: number) {
    this.#textLengthMax = textLengthMax;
  }

  /** Errors: those of `parse`. */
  of(text: string): Query {
    return (
      this.#trees.get(text) ?? this.#keep(text, parse(text, { textLengthMax: this.#textLengthMax }))
    );
  }

  /** Whether `of` is quick. */
  isQuick(text: string): boolean {
    return text.length < longTextMin || this.#trees.get(text) !== undefined;
  }

  /** As `of`; others may have their turn whenever it yields. */
  *read(text: string): Generator<void, Query, void> {
    if (this.isQuick(text)) return this.of(text);
    const tree = yield* parseInPieces(text, { textLengthMax: this.#textLengthMax });
    return this.#keep(text, tree);
  }

  #keep(text: string, tree: Query): Query {
    this.#trees.set(text, tree, text.length);
    return tree;
  }
}

/** Parsing less takes a few milliseconds at most. */
const longTextMin = 16 * 1024;

/** The length of all texts whose trees are kept; a tree takes some fifty times the memory of its text. */
const keptLengthMax = 256 * 1024;
