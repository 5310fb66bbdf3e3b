/** Evaluates a tsquery. */
import { spend, utcContext } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { cachedParser } from '../types/scanner.ts';
import { nodesOf, treeOfQuery, type QueryNode, type QueryTerm } from '../types/tsquery.ts';
import {
  lexemesOf,
  positionOf,
  weightOf,
  type Lexemes,
  type Occurrence,
} from '../types/tsvector.ts';

/** The positions of a term, or 'unknown' if it occurs in a vector that has none for it. */
export type Locate = (term: QueryTerm) => readonly number[] | 'unknown';

/** The positions at which a part of a phrase ends, or at which it does not. */
interface Ends {
  readonly positions: readonly number[];
  readonly isNegated: boolean;
  readonly width: number;
}

const nowhere: Ends = { positions: [], isNegated: false, width: 0 };
const occurs = (ends: Ends | 'unknown'): boolean =>
  ends === 'unknown' || ends.isNegated || ends.positions.length > 0;

export function termsOf(query: QueryNode | undefined): QueryTerm[] {
  return nodesOf(query).filter((node) => node.op === 'term');
}

export function acceptsLexeme(term: QueryTerm, lexeme: string): boolean {
  return term.isPrefix ? lexeme.startsWith(term.lexeme) : lexeme === term.lexeme;
}

export function acceptsWeight({ weights }: QueryTerm, occurrence: Occurrence): boolean {
  return weights === 0 || ((weights >> weightOf(occurrence)) & 1) === 1;
}

/** The occurrences of each lexeme that a term stands for. */
export function occurrencesOf(
  term: QueryTerm,
  lexemes: Lexemes,
  context: SqlContext,
): Occurrence[][] {
  if (!term.isPrefix) {
    const own = lexemes.get(term.lexeme);
    spend(context, 2 + 8 * (own?.length ?? 0));
    return own === undefined ? [] : [own];
  }
  const names = [...lexemes.keys()];
  const found = names.filter((name) => acceptsLexeme(term, name)).map((name) => lexemes.get(name)!);
  spend(
    context,
    found.reduce((sum, { length }) => sum + 8 * length, 2 * names.length),
  );
  return found;
}

/** Decodes only the lexemes that a query can ask for. */
export function lexemesFor(query: QueryNode, vector: string): Lexemes {
  const initials = new Set(termsOf(query).map(({ lexeme }) => lexeme[0]));
  return lexemesOf(vector, (lexeme) => initials.has(lexeme[0]));
}

function endsOf(node: QueryNode, locate: Locate, context: SqlContext): Ends | 'unknown' {
  if (node.op === 'term') {
    const positions = locate(node);
    return positions === 'unknown' ? positions : { ...nowhere, positions };
  }
  if (node.op === '!') {
    const ends = endsOf(node.operand, locate, context);
    return ends === 'unknown' ? ends : { ...ends, isNegated: !ends.isNegated };
  }
  const combine = (a: boolean, b: boolean): boolean => (node.op === '|' ? a || b : a && b);
  const [left, right] = [endsOf(node.left, locate, context), endsOf(node.right, locate, context)];
  if (!combine(occurs(left), occurs(right))) return nowhere;
  if (left === 'unknown' || right === 'unknown') return 'unknown';
  spend(context, 16 * (4 + left.positions.length + right.positions.length));
  const isPhrase = node.op === '<->';
  const width = isPhrase
    ? left.width + node.distance + right.width
    : Math.max(...[left, right].filter(occurs).map((each) => each.width));
  const a = new Set(left.positions.map((at) => at + width - left.width));
  const b = new Set(right.positions.map((at) => at + (isPhrase ? 0 : width - right.width)));
  const isNegated = combine(left.isNegated, right.isNegated);
  const positions = [...new Set([...a, ...b])].filter(
    (at) => combine(a.has(at) !== left.isNegated, b.has(at) !== right.isNegated) !== isNegated,
  );
  return { positions, isNegated, width };
}

export function holds(node: QueryNode, locate: Locate, context: SqlContext): boolean {
  spend(context, 4);
  if (node.op === '!') return !holds(node.operand, locate, context);
  if (node.op === '&')
    return holds(node.left, locate, context) && holds(node.right, locate, context);
  if (node.op === '|')
    return holds(node.left, locate, context) || holds(node.right, locate, context);
  const ends = endsOf(node, locate, context);
  return ends === 'unknown' ? node.op === 'term' : occurs(ends);
}

export function vectorMatches(vector: string, text: string, context: SqlContext): boolean {
  const query = treeOfQuery(text);
  if (query === undefined) return false;
  const lexemes = lexemesFor(query, vector);
  return holds(
    query,
    (term) => {
      const found = occurrencesOf(term, lexemes, context);
      return found.some(({ length }) => length === 0)
        ? 'unknown'
        : found
            .flat()
            .filter((each) => acceptsWeight(term, each))
            .map(positionOf);
    },
    context,
  );
}

/** Evaluates a query in an index. */
export interface PositionalTest {
  readonly terms: readonly QueryTerm[];
  /** Takes the occurrences of each term. A lexeme without positions has the occurrence 0. */
  holds(occurrences: readonly (readonly Occurrence[])[]): boolean;
}

/** The test of one row cannot pause. */
const positionalTermsMax = 64;

/** Returns undefined for an empty or a very long query. */
export function positionalTestOf(text: string): PositionalTest | undefined {
  const query = treeOfQuery(text);
  const terms = termsOf(query);
  if (query === undefined || terms.length > positionalTermsMax) return undefined;
  return {
    terms,
    holds(occurrences) {
      const locate: Locate = (term) => {
        const found = occurrences[terms.indexOf(term)]!;
        return found.includes(0)
          ? 'unknown'
          : found.filter((each) => acceptsWeight(term, each)).map(positionOf);
      };
      return holds(query, locate, utcContext);
    },
  };
}

/** The part of a query without negations that every match satisfies. Undefined if there is none. */
export function positivePart(node: QueryNode): QueryNode | undefined {
  if (node.op === 'term' || node.op === '!') return node.op === 'term' ? node : undefined;
  const [left, right] = [positivePart(node.left), positivePart(node.right)];
  return left && right ? { ...node, left, right } : node.op === '|' ? undefined : (left ?? right);
}

const distributedTermsMax = 64;

/** Every match of a query has a term of each clause. If `isExact` is set, nothing else is required. */
export interface QueryClauses {
  readonly clauses: readonly (readonly QueryTerm[])[];
  readonly isExact: boolean;
}

export const clausesOfQuery: (text: string) => QueryClauses = cachedParser(findClauses);

function findClauses(text: string): QueryClauses {
  const query = treeOfQuery(text);
  let isExact = nodesOf(query).every((node) =>
    node.op === 'term' ? node.weights === 0 : node.op === '&' || node.op === '|',
  );
  const clausesOf = (node: QueryNode | undefined): QueryTerm[][] => {
    if (node === undefined || node.op === '!') return [];
    if (node.op === 'term') return [[node]];
    const [left, right] = [clausesOf(node.left), clausesOf(node.right)];
    if (node.op !== '|') return [...left, ...right];
    if (
      left.flat().length * right.length + right.flat().length * left.length <=
      distributedTermsMax
    )
      return left.flatMap((a) => right.map((b) => [...a, ...b]));
    isExact &&= left.length === 1 && right.length === 1;
    return [[...left[0]!, ...right[0]!]];
  };
  return { clauses: query === undefined ? [[]] : clausesOf(positivePart(query)), isExact };
}
