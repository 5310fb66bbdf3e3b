import { suggest, type Numeric } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import type { Clause, Expression, ParseWarning, Property, Span, Variable } from './ast.ts';
import type { clauseWords, ContextualWord } from './keywords.ts';
import type { Tokens } from './lexer.ts';
import { decodeNumber, decodeQuoted, type Decoded } from './literal.ts';
import { positionAt } from './position.ts';
import { fixedText, isWord, matchesWord, T } from './token.ts';

/** The limits on the size of a query. Exceeding one is AQL_TOO_DEEP. */
export interface ParseLimits {
  /** Length of the text in UTF-16 units. */
  readonly textLengthMax: number;
  readonly tokensMax: number;
  /** The maximum nesting of parentheses, brackets, subqueries and prefix operators. */
  readonly nestingMax: number;
  /** The maximum depth of the tree, which also grows with chains such as `a + b + c`. */
  readonly treeDepthMax: number;
  /** Clauses of one query or subquery. */
  readonly clausesMax: number;
}

/** The entry points by which the parts of the grammar call one another. */
export interface Grammar {
  expression(cursor: Cursor): Expression;
  clauses(cursor: Cursor): readonly Clause[];
}

/** An element of an array, an object or an argument list. */
export type Element = Expression | Property;

interface ParsedElement {
  readonly element: Element;
  /** The index of the first token after the element. */
  readonly end: number;
  readonly height: number;
}

/**
 * The parser's position in the token stream, with methods to peek, advance and report errors. It holds all parser
 * state.
 */
export class Cursor {
  readonly text: string;
  readonly limits: ParseLimits;
  readonly grammar: Grammar;
  /** Kind of the current token. */
  kind: number;
  /** Offset of the current token. */
  start: number;
  /** The end offset of the previous token. */
  lastEnd = 0;
  /**
   * True while parsing the `doc` of a clause such as `INSERT doc IN collection`. An `IN` that is
   * followed by a collection then ends the expression, instead of being the IN operator. The flag is
   * cleared inside brackets of any kind.
   */
  stopAtTarget = false;
  /** An upper bound on the height of the most recently parsed tree. Only `parseExpression` resets it. */
  height = 0;
  readonly warnings: ParseWarning[] = [];
  #nesting = 0;
  #index = 0;
  readonly #tokens: Tokens;

  /**
   * A cache of the list elements that `parseIncrementally` has parsed in advance. The key is the index
   * of the element's first token.
   */
  readonly #parsed = new Map<number, ParsedElement>();

  constructor(tokens: Tokens, limits: ParseLimits, grammar: Grammar) {
    this.text = tokens.text;
    this.limits = limits;
    this.grammar = grammar;
    this.#tokens = tokens;
    this.kind = this.#tokens.kinds[0]!;
    this.start = this.#tokens.starts[0]!;
  }

  // Peeking and advancing

  /** The kind of the token `ahead` positions further on, or `T.End` past the end. */
  peek(ahead: number): number {
    return this.#tokens.kinds[this.#index + ahead] ?? T.End;
  }

  /** End of the current token. */
  get end(): number {
    return this.#tokens.ends[this.#index]!;
  }

  get index(): number {
    return this.#index;
  }

  /** Moves to a token and resets the nesting state, for error recovery. */
  seek(index: number): void {
    this.#index = index;
    this.kind = this.#tokens.kinds[index]!;
    this.start = this.#tokens.starts[index]!;
    this.#nesting = 0;
    this.height = 0;
    this.stopAtTarget = false;
  }

  /**
   * Parses the list element that begins at token `start`, and caches it for the main parse. The element
   * is cached only if it ends at token `end`, as expected.
   */
  parseElement(start: number, end: number, parse: (cursor: Cursor) => Element): void {
    this.seek(start);
    const element = parse(this);
    if (this.#index === end) this.#parsed.set(start, { element, end, height: this.height });
  }

  /** Consumes and returns the current element, if it is cached. */
  parsedElement<E extends Element>(): E | undefined {
    const known = this.#parsed.get(this.#index);
    if (known === undefined) return undefined;
    this.#index = known.end;
    this.kind = this.#tokens.kinds[known.end]!;
    this.start = this.#tokens.starts[known.end]!;
    this.lastEnd = this.#tokens.ends[known.end - 1]!;
    if (this.height < known.height) this.height = known.height;
    return known.element as E;
  }

  /** Whether the token that is `ahead` positions after the current one is the first on its line. */
  startsLine(ahead: number): boolean {
    const index = this.#index + ahead;
    const before = index === 0 ? 0 : this.#tokens.ends[index - 1]!;
    return this.text.slice(before, this.#tokens.starts[index]).includes('\n');
  }

  step(): void {
    const tokens = this.#tokens;
    this.lastEnd = tokens.ends[this.#index]!;
    const index = ++this.#index;
    this.kind = tokens.kinds[index]!;
    this.start = tokens.starts[index]!;
  }

  accept(kind: number): boolean {
    if (this.kind !== kind) return false;
    this.step();
    return true;
  }

  /** Consumes a token of `kind`, or throws an error that includes `why`. */
  expect(kind: number, why: string): void {
    if (this.kind !== kind) this.unexpected(`${shownKind(kind)} ${why}`);
    this.step();
  }

  /**
   * Whether the token `ahead` positions further on is the given contextual word, unquoted and in any
   * letter case.
   */
  atWord(word: ContextualWord, ahead = 0): boolean {
    if (this.peek(ahead) !== T.Name) return false;
    const index = this.#index + ahead;
    const start = this.#tokens.starts[index]!;
    return this.#tokens.ends[index]! - start === word.length && matchesWord(this.text, start, word);
  }

  acceptWord(word: ContextualWord): boolean {
    if (!this.atWord(word)) return false;
    this.step();
    return true;
  }

  atName(ahead = 0): boolean {
    const kind = this.peek(ahead);
    return kind === T.Name || kind === T.QuotedName;
  }

  span(start: number): Span {
    return Object.freeze({ start, end: this.lastEnd });
  }

  /** Runs `parse` inside brackets, where `IN` is always an operator. */
  bracketed<R>(parse: (cursor: Cursor) => R): R {
    const outerStop = this.stopAtTarget;
    this.stopAtTarget = false;
    const result = parse(this);
    this.stopAtTarget = outerStop;
    return result;
  }

  // Token values

  /** Consumes a quoted or unquoted name. */
  name(what: string): string {
    if (this.kind === T.Name) {
      const name = this.text.slice(this.start, this.end);
      this.step();
      return name;
    }
    if (this.kind !== T.QuotedName) this.#noName(what);
    const name = this.#decoded(decodeQuoted(this.text, this.start, this.end));
    if (name === '') this.fail('a quoted name must not be empty');
    this.step();
    return name;
  }

  variable(what: string): Variable {
    const start = this.start;
    const name = this.name(what);
    return Object.freeze({ type: 'Variable', span: this.span(start), name });
  }

  string(): string {
    const value = this.#decoded(decodeQuoted(this.text, this.start, this.end));
    this.step();
    return value;
  }

  /** Consumes a number token. A number that is too large for a double becomes null, with a warning. */
  number(): Numeric | null {
    const decoded = decodeNumber(this.text, this.start, this.end);
    const value = this.#decoded(decoded);
    if (decoded.ok && decoded.warning !== undefined && this.warnings.length < warningsMax) {
      const { line, column } = positionAt(this.text, this.start);
      const message = `${decoded.warning} (line ${line}, column ${column})`;
      this.warnings.push(Object.freeze({ code: 'AQL_NUMBER_OUT_OF_RANGE', message }));
    }
    this.step();
    return value;
  }

  /** Consumes the current token and returns its text without the first `skip` characters. */
  rest(skip: number): string {
    const value = this.text.slice(this.start + skip, this.end);
    this.step();
    return value;
  }

  #decoded<V>(decoded: Decoded<V>): V {
    if (decoded.ok) return decoded.value;
    return this.#throw(
      decoded.outOfRange ? 'AQL_NUMBER_OUT_OF_RANGE' : 'AQL_PARSE',
      decoded.message,
      decoded.offset,
    );
  }

  // Limits

  enter(): void {
    if (++this.#nesting > this.limits.nestingMax) {
      this.#throw(
        'AQL_TOO_DEEP',
        `the query nests deeper than the ${this.limits.nestingMax} levels allowed`,
        this.start,
      );
    }
  }

  leave(): void {
    this.#nesting--;
  }

  /** Adds one level to the height of the current tree, and checks the depth limit. */
  grow(): void {
    if (++this.height > this.limits.treeDepthMax) {
      this.#throw(
        'AQL_TOO_DEEP',
        `the expression has more than the ${this.limits.treeDepthMax} operators in a chain allowed; use an array and IN, or a function over an array`,
        this.start,
      );
    }
  }

  tooManyClauses(): never {
    return this.#throw(
      'AQL_TOO_DEEP',
      `the query has more than the ${this.limits.clausesMax} clauses allowed`,
      this.start,
    );
  }

  // Errors

  /** Throws AQL_PARSE at the current token, or at `offset`. */
  fail(message: string, offset: number = this.start, details?: Record<string, unknown>): never {
    this.#lexicalFault();
    return this.#throw('AQL_PARSE', message, offset, details);
  }

  empty(): never {
    this.#lexicalFault();
    return this.#throw('AQL_EMPTY', 'the query is empty', this.start);
  }

  /** Throws "unexpected X, expected Y", with a suggestion for a likely typo. */
  unexpected(expected: string, candidates: readonly string[] = []): never {
    this.#lexicalFault();
    const found = this.describe();
    const near = this.kind === T.Name ? this.#nearest(candidates) : undefined;
    const isMisplaced = near === this.text.slice(this.start, this.end).toUpperCase();
    const meant = isMisplaced
      ? `; ${near} comes directly after FOR … IN …`
      : near && `; did you mean ${near}?`;
    const isSql = /^\s*select$/i.test(this.text.slice(0, this.end));
    const hint = isSql
      ? '; this is AQL, so send SQL to sql() or POST /query/sql'
      : (meant ?? this.#hint());
    return this.fail(`unexpected ${found}, expected ${expected}${hint}`, this.start, {
      found,
      expected,
      ...(near === undefined || isMisplaced ? {} : { suggestion: near }),
    });
  }

  /**
   * Describes the current token for an error message. Literals are omitted, because they may contain user
   * data.
   */
  describe(): string {
    switch (this.kind) {
      case T.End:
        return 'end of the query';
      case T.Name:
        return `name ${quoted(shorten(this.text.slice(this.start, this.end)))}`;
      case T.QuotedName:
        return 'quoted name';
      case T.String:
        return 'string';
      case T.Number:
        return 'number';
      case T.Param:
      case T.CollectionParam:
        return `bind parameter ${shorten(this.text.slice(this.start, this.end))}`;
      default:
        return shownKind(this.kind);
    }
  }

  #nearest(candidates: readonly string[]): string | undefined {
    const given = this.text.slice(this.start, this.end);
    const foreign = foreignWords[given.toUpperCase()];
    if (foreign !== undefined && candidates.includes(foreign)) return foreign;
    return suggest(given.toUpperCase(), candidates);
  }

  #hint(): string {
    if (this.kind === T.Assign) return '; the comparison is "=="';
    return isWord(this.kind) && !startsOperand(this.peek(1)) ? this.#quotingHint() : '';
  }

  #quotingHint(): string {
    return `; the word is reserved, as a name it is written \`${this.text.slice(this.start, this.end)}\``;
  }

  #noName(what: string): never {
    if (!isWord(this.kind)) this.unexpected(what);
    return this.fail(`unexpected ${this.describe()}, expected ${what}${this.#quotingHint()}`);
  }

  /** Reports an invalid token, which takes precedence over syntax errors. */
  #lexicalFault(): void {
    const { problem } = this.#tokens;
    if (this.kind !== T.Invalid || problem === undefined) return;
    this.#throw(problem.tooLong ? 'AQL_TOO_DEEP' : 'AQL_PARSE', problem.message, problem.offset);
  }

  #throw(
    code: ErrorCode,
    message: string,
    offset: number,
    details: Record<string, unknown> = {},
  ): never {
    const position = positionAt(this.text, offset);
    const atEnd = this.kind === T.End && offset === this.start;
    const incomplete = atEnd || (this.kind === T.Invalid && this.#tokens.problem?.open === true);
    throw themisError(code, {
      message: `${message} (line ${position.line}, column ${position.column})`,
      position,
      details: incomplete ? { ...details, incomplete } : details,
    });
  }
}

/**
 * The maximum number of warnings. Without a limit, a list of thousands of numbers could raise one
 * warning per number.
 */
const warningsMax = 10;

/** Keywords of SQL and other languages, with their AQL equivalents. */
const foreignWords: Readonly<Record<string, (typeof clauseWords)[number]>> = {
  WHERE: 'FILTER',
  HAVING: 'FILTER',
  SELECT: 'RETURN',
  ORDER: 'SORT',
  ORDERBY: 'SORT',
  GROUP: 'COLLECT',
  DELETE: 'REMOVE',
  SET: 'LET',
  FROM: 'FOR',
  MERGE: 'UPSERT',
};

function shownKind(kind: number): string {
  return isWord(kind) ? fixedText(kind)! : quoted(fixedText(kind)!);
}

/**
 * Whether a token can start an expression. If such a token follows an unknown word, that word was
 * probably meant as a keyword.
 */
function startsOperand(kind: number): boolean {
  return (kind >= T.Name && kind <= T.CollectionParam) || kind === T.BraceOpen || isWord(kind);
}

function quoted(text: string): string {
  return `"${text}"`;
}

function shorten(text: string): string {
  return text.length <= 60 ? text : `${text.slice(0, 57)}...`;
}
