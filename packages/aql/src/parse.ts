import { themisError } from '@themisdb/protocol';
import type { CollectionRef, Expression, Query, QueryMode } from './ast.ts';
import { Cursor, type Grammar, type ParseLimits } from './cursor.ts';
import { tokenize, type Tokens } from './lexer.ts';
import { parseClauses } from './parse-clauses.ts';
import { parseExpression as parseAnyExpression } from './parse-expression.ts';
import { parseCollection } from './parse-names.ts';
import { K, T } from './token.ts';

export type ParseOptions = Partial<ParseLimits>;

/** The default limits of `parse`. Parsing a million tokens takes about 250 ms. */
export const parseLimits: ParseLimits = Object.freeze({
  textLengthMax: 4_194_304,
  tokensMax: 600_000,
  nestingMax: 300,
  treeDepthMax: 1000,
  clausesMax: 4000,
});

const grammar: Grammar = { expression: parseAnyExpression, clauses: parseClauses };

/**
 * Parses an AQL query. It does not resolve names or check scopes.
 *
 * @param options Overrides for `parseLimits`.
 * @throws ThemisError with a `position`: AQL_PARSE, AQL_EMPTY, AQL_NUMBER_OUT_OF_RANGE for an unrepresentable literal,
 * or AQL_TOO_DEEP if a limit is exceeded. `details.incomplete` is true if the text is a valid prefix of a query.
 * @example
 * const query = parse('FOR p IN people RETURN p.name');
 * query.clauses.map((clause) => clause.type); // ['For', 'Return']
 */
export function parse(text: string, options: ParseOptions = {}): Query {
  return parseWhole(openCursor(text, options));
}

/** Parses all tokens of the cursor as one query. */
export function parseWhole(cursor: Cursor): Query {
  const query = parseQuery(cursor);
  if (cursor.kind !== T.End) cursor.unexpected('the end of the query', []);
  return query;
}

/**
 * Parses a single expression, as in computed values and index definitions. Throws the errors of
 * `parse`.
 */
export function parseExpression(text: string, options: ParseOptions = {}): Expression {
  const cursor = openCursor(text, options);
  const expression = parseAnyExpression(cursor);
  if (cursor.kind !== T.End) cursor.unexpected('the end of the expression');
  return expression;
}

export function openCursor(text: string, options: ParseOptions): Cursor {
  const limits = limitsFor(text, options);
  return cursorAt(tokenize(text, limits.tokensMax), limits);
}

/** A cursor at the first of the tokens. */
export function cursorAt(tokens: Tokens, limits: ParseLimits): Cursor {
  return new Cursor(tokens, limits, grammar);
}

/** Returns the effective limits. Throws AQL_TOO_DEEP if the text is too long. */
export function limitsFor(text: string, options: ParseOptions): ParseLimits {
  const limits = { ...parseLimits, ...options };
  if (text.length <= limits.textLengthMax) return limits;
  throw themisError('AQL_TOO_DEEP', {
    message: `the query has ${text.length} characters, more than the ${limits.textLengthMax} allowed`,
    position: { line: 1, column: 1, offset: 0 },
  });
}

function parseQuery(cursor: Cursor): Query {
  const { start } = cursor;
  if (cursor.kind === T.End) cursor.empty();
  const head = parseHead(cursor);
  const clauses = parseClauses(cursor);
  const warnings = Object.freeze(cursor.warnings);
  return Object.freeze({ type: 'Query', span: cursor.span(start), ...head, clauses, warnings });
}

/** Parses everything before the clauses. */
export function parseHead(cursor: Cursor): Pick<Query, 'mode' | 'live' | 'withCollections'> {
  const mode = parseMode(cursor);
  const withCollections = parseWith(cursor);
  const live = cursor.atWord('LIVE');
  if (live && cursor.peek(1) !== K.FOR) cursor.fail('LIVE must be followed by FOR');
  if (live) cursor.step();
  return { mode, live, withCollections };
}

function parseMode(cursor: Cursor): QueryMode {
  if (cursor.acceptWord('EXPLAIN')) return 'explain';
  return cursor.acceptWord('PROFILE') ? 'profile' : 'run';
}

/** Parses `WITH a, b`. As in ArangoDB, the commas are optional. */
function parseWith(cursor: Cursor): readonly CollectionRef[] {
  const collections: CollectionRef[] = [];
  if (cursor.accept(K.WITH)) {
    do collections.push(parseCollection(cursor));
    while (cursor.accept(T.Comma) || continuesWith(cursor));
  }
  return Object.freeze(collections);
}

function continuesWith(cursor: Cursor): boolean {
  if (cursor.atWord('LIVE') && cursor.peek(1) === K.FOR) return false;
  return cursor.atName() || cursor.kind === T.Param || cursor.kind === T.CollectionParam;
}
