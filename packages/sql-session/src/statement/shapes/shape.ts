/**
 * Statements that differ only in their literals share one parse and one plan.
 *
 * 1. The *shape* of a statement is its text without comments, and with a hole for each literal.
 * 2. When a shape comes again with other literals or comments, its tree decides which holes may become parameters
 *    (positions.ts). A hole becomes one once its literal has changed, so that constants stay visible to the optimizer.
 * 3. The *template* has `$n` in these holes, and the statement's own literals in all others. It is prepared and cached
 *    like any text. A number declares the type that its literal has. A string gets the type that the binder infers.
 * 4. The input functions of these types convert the literals.
 *
 * Invariants:
 * H1. The state of a shape only chooses among templates that all mean the same. So users and databases can share it.
 * H2. No error of steps 3 and 4 reaches the client. The statement is then prepared as written, and reports its own.
 *     The same happens if the template is bound again after a schema change, and fails or infers other types.
 */
import { LRUCache } from 'lru-cache';
import {
  andThen,
  isThemisError,
  thresholds,
  utf8Encode,
  type Awaitable,
  type Value,
} from '@themisdb/base';
import { relativeTime } from '@themisdb/expression';
import { types, untyped, type ParsedStatement, type SqlContext, type SqlType } from '@themisdb/sql';
import {
  contentOf,
  splitLiterals,
  typeOfLiteral,
  type Literal,
  type SplitText,
} from './literals.ts';
import { replaceableLiterals, type Position } from './positions.ts';

interface Hole {
  /** Undefined if the hole keeps its literal. */
  position: Position | undefined;
  /** The literal of the first statement, and the number of statements that have had another. */
  readonly text: string;
  changes: number;
  /** The declared type of the last parameter. NULL takes it over, so that it needs no plan of its own. */
  type: SqlType | undefined;
}

interface Shape {
  readonly holes: readonly Hole[];
  /** A shape is `declined` if it is not a query, or if a template has failed although its statement was valid. */
  state: 'new' | 'analysed' | 'declined';
  /** The last template, and the literal that it has in each hole, unless that is a parameter. */
  last: { readonly text: string; readonly kept: readonly (string | undefined)[] } | undefined;
  /** The longest statement that `last` may keep in memory. */
  readonly lastLengthMax: number;
}

/** The types whose input depends on nothing but the text and the settings. An interval also depends on its modifier. */
const inputTypes = new Set<SqlType>([
  untyped,
  types.text,
  types.varchar,
  types.bpchar,
  types.name,
  types.bytea,
  types.uuid,
  types.inet,
  types.bool,
  types.int2,
  types.int4,
  types.int8,
  types.numeric,
  types.float4,
  types.float8,
  types.date,
  types.time,
  types.timestamp,
  types.timestamptz,
  types.json,
  types.jsonb,
]);

/** This holds more shapes than the `StatementCache` holds templates. */
const cacheBytesMax = 4 * 2 ** 20;

/** The shapes of recent statements. All sessions of a node share them. */
export class Shapes {
  readonly #shapes = new LRUCache<string, Shape>({ maxSize: cacheBytesMax });

  get size(): number {
    return this.#shapes.size;
  }

  /**
   * Returns undefined if the statement is to be prepared as written.
   *
   * @param isInScript Its text alone then finds no cached tree, so a template is useful even without parameters.
   * @throws The errors of `parse`.
   */
  templateOf(
    source: string,
    parse: (text: string) => Awaitable<readonly ParsedStatement[]>,
    isInScript = false,
  ): Awaitable<Template | undefined> {
    const split =
      source.length > thresholds.cachedTextLengthMax ? undefined : splitLiterals(source);
    if (split === undefined) return undefined;
    const key = split.pieces.join('\0');
    const known = this.#shapes.get(key);
    const shape = known ?? this.#add(key, split, source);
    if (shape.state === 'declined') return undefined;
    const varies = countChanges(shape, split.literals);
    const isAlwaysUseful = split.hasComments || isInScript;
    if (!varies && !(isAlwaysUseful && known !== undefined)) return undefined;
    if (shape.state === 'analysed') return templateFor(shape, split, isAlwaysUseful);
    return andThen(parse(source), ([parsed]) => {
      analyse(shape, split, parsed!);
      return templateFor(shape, split, isAlwaysUseful);
    });
  }

  #add(key: string, { literals }: SplitText, source: string): Shape {
    const holes = literals.map(({ text }): Hole => ({
      position: 'operand',
      text,
      changes: 0,
      type: undefined,
    }));
    const shape: Shape = { holes, state: 'new', last: undefined, lastLengthMax: 2 * source.length };
    // The literals are substrings, which keep the whole text in memory.
    this.#shapes.set(key, shape, { size: 256 + 12 * source.length + 96 * holes.length });
    return shape;
  }
}

/** Returns whether any hole may be a parameter. */
function countChanges({ holes }: Shape, literals: readonly Literal[]): boolean {
  let varies = false;
  for (let i = 0; i < holes.length; i++) {
    const hole = holes[i]!;
    if (hole.position === undefined) continue;
    if (hole.text !== literals[i]!.text) hole.changes++;
    varies ||= isParameter(hole);
  }
  return varies;
}

function isParameter({ position, changes }: Hole): boolean {
  return position !== undefined && changes >= thresholds.literalChangesMin;
}

function analyse(shape: Shape, { text, literals }: SplitText, { tree }: ParsedStatement): void {
  if (shape.state !== 'new') return;
  const positions = replaceableLiterals(tree);
  let location = 0;
  let end = 0;
  for (const [i, { start }] of literals.entries()) {
    location += utf8Encode(text.slice(end, start)).length;
    end = start;
    shape.holes[i]!.position = positions.get(location);
  }
  // SELECT INTO is a schema change.
  const createsTable = JSON.stringify(tree).includes('"intoClause":');
  shape.state = createsTable ? 'declined' : 'analysed';
}

function templateFor(
  shape: Shape,
  split: SplitText,
  isAlwaysUseful: boolean,
): Template | undefined {
  if (shape.state === 'declined') return undefined;
  const { literals } = split;
  const parameters: Parameter[] = [];
  const kept = literals.map((literal, i) => {
    const hole = shape.holes[i]!;
    if (!isParameter(hole) || !admits(hole.position!, literal)) return literal.text;
    parameters.push({ hole, literal });
    return undefined;
  });
  // The optimizer does not see the values of more parameters.
  if (parameters.length > thresholds.separateParametersMax) return undefined;
  if (parameters.length === 0 && !isAlwaysUseful) return undefined;
  return new Template(shape, templateText(shape, split, kept), split.text, parameters);
}

/** Reuses the last text if it can, because the caches that follow would have to hash and compare a new one. */
function templateText(
  shape: Shape,
  split: SplitText,
  kept: readonly (string | undefined)[],
): string {
  const { last } = shape;
  if (last?.kept.every((literal, i) => literal === kept[i]) === true) return last.text;
  let text = split.pieces[0]!;
  let number = 0;
  // Without the spaces, `LIKE'a%'` would become one word.
  for (const [i, literal] of kept.entries())
    text += (literal ?? ` $${++number} `) + split.pieces[i + 1]!;
  if (split.text.length <= shape.lastLengthMax) shape.last = { text, kept };
  return text;
}

function admits(position: Position, { kind, text }: Literal): boolean {
  if (kind === 'keyword') return position === 'stored';
  return position !== 'cast' || !text.startsWith('-');
}

interface Parameter {
  readonly hole: Hole;
  readonly literal: Literal;
}

/** The template of one statement, with the literals that its parameters stand for. */
export class Template {
  readonly text: string;
  /** The statement as it was written. */
  readonly original: string;
  readonly declared: readonly (SqlType | undefined)[];
  readonly #shape: Shape;
  readonly #parameters: readonly Parameter[];

  constructor(shape: Shape, text: string, original: string, parameters: readonly Parameter[]) {
    this.text = text;
    this.original = original;
    this.declared = parameters.map(({ hole, literal }) =>
      literal.kind === 'keyword' && contentOf(literal) === null
        ? hole.type
        : typeOfLiteral(literal),
    );
    this.#shape = shape;
    this.#parameters = parameters;
  }

  /**
   * Converts the literals to the types of the prepared template. Returns undefined if one of them cannot be a parameter.
   *
   * @param unlikeLiterals See `BoundStatement`.
   */
  values(
    parameterTypes: readonly SqlType[],
    unlikeLiterals: ReadonlySet<number>,
    context: SqlContext,
  ): Value[] | undefined {
    const values: Value[] = [];
    for (const [i, { hole, literal }] of this.#parameters.entries()) {
      const type = parameterTypes[i]!;
      hole.type = this.declared[i];
      if (hole.type === undefined && (!hasPlainInput(type) || unlikeLiterals.has(i + 1)))
        hole.position = undefined;
      const value = hole.position && tryInput(contentOf(literal), type, context);
      if (value !== undefined) values.push(value);
    }
    return values.length === this.#parameters.length ? values : undefined;
  }

  decline(): void {
    this.#shape.state = 'declined';
  }
}

function hasPlainInput(type: SqlType): boolean {
  const scalar = type.element?.array === type ? type.element : type;
  return inputTypes.has(scalar) || scalar.enum !== undefined;
}

function tryInput(text: string | null, type: SqlType, context: SqlContext): Value | undefined {
  if (text === null) return null;
  // A literal such as 'now' is read when its statement runs.
  if ((type.element ?? type).category === 'D' && relativeTime.test(text)) return undefined;
  try {
    return type.input(text, context);
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
