/**
 * Matches the regular expressions that have back references or lookaround, which no automaton can match in linear time.
 *
 * A pattern is compiled to a program, which runs with an explicit stack of choices. All paths from a starting position
 * are tried, so that the longest match wins, as in POSIX. Each step counts against the budget of the call.
 */
import type { Budget } from '../budget.ts';
import type { CallSteps } from '../contract.ts';
import { sqlError } from '../errors.ts';

/** The start and the end of a match and of each group, in UTF-16 units. Both are −1 for a group that did not match. */
export type Spans = readonly number[];

export interface Regex {
  test(text: string, budget: Budget): CallSteps<boolean>;
  /** Finds the first match from `start` on. */
  find(text: string, start: number, budget: Budget): CallSteps<Spans | undefined>;
}

export interface RegexOptions {
  readonly ignoresCase: boolean;
  /** Whether `^` and `$` also match at line breaks. */
  readonly isMultiline: boolean;
  /** Compiles a part of the pattern that matches one character. */
  readonly compileAtom: (source: string) => { test(text: string): boolean };
}

/** Jumps are relative. */
type Instruction =
  | { readonly op: 'character'; readonly test: (code: number) => boolean }
  | { readonly op: 'assert'; readonly test: (text: string, at: number) => boolean }
  | { readonly op: 'split'; readonly first: number; readonly second: number }
  | { readonly op: 'jump'; readonly by: number }
  | { readonly op: 'save'; readonly slot: number }
  /** Repeats a loop, unless its body has consumed nothing since `slot` was saved. */
  | { readonly op: 'repeat'; readonly slot: number; readonly by: number }
  | { readonly op: 'reference'; readonly group: number }
  | Lookaround;

interface Lookaround {
  readonly op: 'look';
  readonly body: Program;
  /** For lookbehind: the greatest length of a match of the body. */
  readonly reach: number | undefined;
  readonly isNegated: boolean;
}

type Program = readonly Instruction[];

const stepUnits = 4;
const instructionsMax = 10_000;
const depthMax = 200;
const repetitionsMax = 255;

const tokens =
  /\(\?(?:[:=!]|<[=!])|(?:[*+?]|\{\d+(?:,\d*)?\})\??|\[\^?\]?(?:\[:\w+:\]|\\[^]|[^\]\\])*\]|\\(?:u[\da-fA-F]{4}|x[\da-fA-F]{2}|[^])|[^]/gu;

const isWordAt = (text: string, at: number): boolean => /\w/.test(text[at] ?? '');
const boundaries: Readonly<Record<string, (text: string, at: number) => boolean>> = {
  '\\A': (_, at) => at === 0,
  '\\Z': (text, at) => at === text.length,
  '\\m': (text, at) => !isWordAt(text, at - 1) && isWordAt(text, at),
  '\\M': (text, at) => isWordAt(text, at - 1) && !isWordAt(text, at),
  '\\y': (text, at) => isWordAt(text, at - 1) !== isWordAt(text, at),
  '\\Y': (text, at) => isWordAt(text, at - 1) === isWordAt(text, at),
};

const isQuantifier = (token: string | undefined): boolean => /^([*+?]|\{\d)/.test(token ?? '');

function invalid(reason: string): Error {
  return sqlError('2201B', `invalid regular expression: ${reason}`);
}

/** Whether a pattern has a back reference or lookaround. */
export function needsBacktracking(pattern: string): boolean {
  return (
    pattern.length <= instructionsMax &&
    (pattern.match(tokens) ?? []).some((token) => /^(\\[1-9]|\(\?<?[=!])$/.test(token))
  );
}

/**
 * Whether the longest or the shortest match of a whole pattern wins. As in PostgreSQL, alternatives prefer the longest, and
 * a sequence follows its first part that has a preference. A quantifier overrides its operand, unless it is a fixed count.
 */
export function prefersLongestMatch(pattern: string): boolean {
  if (pattern.length > instructionsMax || !/[*+?}]\?/.test(pattern)) return true;
  const outer: { before: boolean | undefined; isLookaround: boolean }[] = [];
  let sequence: boolean | undefined;
  let operand: boolean | undefined;
  for (const token of pattern.replace(/^\(\?[a-z]+\)/, '').match(tokens) ?? []) {
    if (isQuantifier(token)) {
      if (!/^\{\d+\}/.test(token)) operand = !/.\?$/.test(token);
      continue;
    }
    sequence = token === '|' || (sequence ?? operand);
    operand = undefined;
    if (token.startsWith('(')) {
      outer.push({ before: sequence, isLookaround: /[=!]$/.test(token) });
      sequence = undefined;
    } else if (token === ')') {
      const group = outer.pop();
      if (group?.isLookaround === false) operand = sequence;
      sequence = group?.before;
    }
  }
  return sequence ?? operand ?? true;
}

function checked(program: Instruction[]): Instruction[] {
  if (program.length > instructionsMax) throw invalid('regular expression is too complex');
  return program;
}

class Compiler {
  groupCount = 0;
  /** The slots of loops count down from −1, and those of groups up from 2. */
  loopCount = 0;
  readonly #tokens: string[];
  readonly #options: RegexOptions;
  readonly #closedGroups = new Set<number>();
  readonly #atoms = new Map<string, Instruction>();
  #lookDepth = 0;

  constructor(pattern: string, options: RegexOptions) {
    this.#tokens = [...(pattern.match(tokens) ?? [])].reverse();
    this.#options = options;
  }

  compile(): Program {
    const program = this.#alternatives(0);
    if (this.#tokens.length > 0) throw invalid('parentheses () not balanced');
    return program;
  }

  #alternatives(depth: number): Instruction[] {
    if (depth > depthMax) throw invalid('regular expression is too complex');
    let program = this.#sequence(depth);
    while (this.#tokens.at(-1) === '|') {
      this.#tokens.pop();
      const next = this.#sequence(depth);
      program = checked([
        { op: 'split', first: 1, second: program.length + 2 },
        ...program,
        { op: 'jump', by: next.length + 1 },
        ...next,
      ]);
    }
    return program;
  }

  #sequence(depth: number): Instruction[] {
    const program: Instruction[] = [];
    while (!['|', ')', undefined].includes(this.#tokens.at(-1))) {
      const atom = this.#atom(this.#tokens.pop()!, depth);
      const isRepeated = isQuantifier(this.#tokens.at(-1));
      program.push(...(isRepeated ? this.#repeated(atom, this.#tokens.pop()!) : atom));
      checked(program);
    }
    return program;
  }

  #atom(token: string, depth: number): Program {
    if (isQuantifier(token)) throw invalid('quantifier operand invalid');
    if (token.startsWith('(')) return this.#group(token, depth);
    if (/^\\[1-9]$/.test(token)) {
      const group = Number(token[1]);
      if (!this.#closedGroups.has(group) || this.#lookDepth > 0)
        throw invalid('invalid backreference number');
      return [{ op: 'reference', group }];
    }
    const { isMultiline } = this.#options;
    if (token === '^' || token === '$') {
      const side = token === '^' ? -1 : 0;
      const test = (text: string, at: number): boolean =>
        text[at + side] === undefined || (isMultiline && text[at + side] === '\n');
      return [{ op: 'assert', test }];
    }
    if (Object.hasOwn(boundaries, token)) return [{ op: 'assert', test: boundaries[token]! }];
    if (!this.#atoms.has(token)) this.#atoms.set(token, this.#character(token));
    return [this.#atoms.get(token)!];
  }

  #character(source: string): Instruction {
    const regex = this.#options.compileAtom(source);
    const known = new Map<number, boolean>();
    const test = (code: number): boolean => {
      let matches = known.get(code);
      if (matches === undefined) {
        if (known.size >= 512) known.clear();
        known.set(code, (matches = regex.test(String.fromCodePoint(code))));
      }
      return matches;
    };
    return { op: 'character', test };
  }

  #group(opening: string, depth: number): Program {
    const isLook = /[=!]$/.test(opening);
    // Parentheses within a lookaround do not capture.
    const group = opening === '(' && this.#lookDepth === 0 ? ++this.groupCount : undefined;
    this.#lookDepth += Number(isLook);
    const body = this.#alternatives(depth + 1);
    this.#lookDepth -= Number(isLook);
    if (this.#tokens.pop() !== ')') throw invalid('parentheses () not balanced');
    if (isLook) {
      const length = body.some(({ op }) => op === 'repeat') ? Infinity : 2 * body.length;
      const reach = opening.includes('<') ? length : undefined;
      return [{ op: 'look', body, reach, isNegated: opening.endsWith('!') }];
    }
    if (group === undefined) return body;
    this.#closedGroups.add(group);
    return [{ op: 'save', slot: 2 * group }, ...body, { op: 'save', slot: 2 * group + 1 }];
  }

  #repeated(body: Program, quantifier: string): Program {
    const isGreedy = !/.\?$/.test(quantifier);
    const [, first, comma, second] = /(\d+)(,?)(\d*)/.exec(quantifier) ?? [];
    const least = Number(first ?? quantifier.startsWith('+'));
    const isEndless = first === undefined ? !quantifier.startsWith('?') : comma && !second;
    const most = isEndless ? least : Number(second || (first ?? 1));
    if (least > most || most > repetitionsMax) throw invalid('invalid repetition count(s)');
    const skip = (by: number): Instruction =>
      isGreedy ? { op: 'split', first: 1, second: by } : { op: 'split', first: by, second: 1 };
    const program: Instruction[] = [];
    for (let i = 0; i < most; i++) {
      if (i >= least) program.push(skip((most - i) * (body.length + 1)));
      checked(program).push(...body);
    }
    if (!isEndless) return program;
    const slot = -++this.loopCount;
    const repeat = { op: 'repeat', slot, by: -body.length - 2 } as const;
    return [...program, skip(body.length + 3), { op: 'save', slot }, ...body, repeat];
  }
}

interface Compiled {
  readonly program: Program;
  readonly groupCount: number;
  readonly loopCount: number;
  readonly prefersLongest: boolean;
  readonly ignoresCase: boolean;
}

class Search {
  readonly #regex: Compiled;
  readonly #text: string;
  /** Whether any match will do. */
  readonly #isTest: boolean;
  readonly #budget: Budget;
  #steps = 0;

  constructor(regex: Compiled, text: string, isTest: boolean, budget: Budget) {
    this.#budget = budget;
    this.#regex = regex;
    this.#text = text;
    this.#isTest = isTest;
  }

  *find(start: number): CallSteps<Spans | undefined> {
    const { program, prefersLongest } = this.#regex;
    const text = this.#text;
    let found: Spans | undefined;
    for (let at = start; at <= text.length && found === undefined; at = this.#after(at))
      yield* this.#run(program, at, (end, slots) => {
        const best = found?.[1];
        if (best === undefined || (prefersLongest ? end > best : end < best)) {
          this.#spend(slots.length);
          found = [at, end, ...slots.slice(this.#regex.loopCount + 2)];
        }
        return this.#isTest || end === (prefersLongest ? text.length : at);
      });
    return found;
  }

  #after(at: number): number {
    return at + ((this.#text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1);
  }

  #spend(steps: number): void {
    this.#budget.spend(stepUnits * steps);
  }

  /** Reports each match that starts at `at`, until `onMatch` returns true. Returns whether it did. */
  *#run(
    program: Program,
    at: number,
    onMatch: (end: number, slots: readonly number[]) => boolean,
  ): CallSteps<boolean> {
    const { loopCount, groupCount } = this.#regex;
    const slots = new Array<number>(loopCount + 2 * groupCount + 2).fill(-1);
    this.#spend(slots.length);
    // Pairs of an instruction and a position to resume at, or of the complement of a slot and its former value.
    const choices = [0, at];
    while (choices.length > 0) {
      const [position, next] = [choices.pop()!, choices.pop()!];
      if (next < 0) slots[~next] = position;
      else {
        const end = yield* this.#follow(program, next, position, slots, choices);
        if (end >= 0 && onMatch(end, slots)) return true;
      }
    }
    return false;
  }

  /** Follows one path, and returns the end of its match, or −1. */
  *#follow(
    program: Program,
    next: number,
    at: number,
    slots: number[],
    choices: number[],
  ): CallSteps<number> {
    const text = this.#text;
    const base = this.#regex.loopCount;
    while (next < program.length && at >= 0) {
      this.#spend(1);
      if ((++this.#steps & 255) === 0) yield;
      const step = program[next]!;
      let by = 1;
      switch (step.op) {
        case 'character':
          at = at < text.length && step.test(text.codePointAt(at)!) ? this.#after(at) : -1;
          break;
        case 'assert':
          if (!step.test(text, at)) at = -1;
          break;
        case 'split':
          choices.push(next + step.second, at);
          by = step.first;
          break;
        case 'jump':
          by = step.by;
          break;
        case 'save':
          choices.push(~(base + step.slot), slots[base + step.slot]!);
          slots[base + step.slot] = at;
          break;
        case 'repeat':
          if (slots[base + step.slot] !== at) by = step.by;
          break;
        case 'reference':
          at = this.#again(slots[base + 2 * step.group]!, slots[base + 2 * step.group + 1]!, at);
          break;
        case 'look':
          if ((yield* this.#looks(step, at)) === step.isNegated) at = -1;
      }
      next += by;
    }
    return at;
  }

  /** Matches the text of a group again, and returns the end, or −1. */
  #again(start: number, end: number, at: number): number {
    const after = at + end - start;
    if (start < 0 || after > this.#text.length) return -1;
    this.#spend((end - start) >> 4);
    const [a, b] = [this.#text.slice(start, end), this.#text.slice(at, after)];
    return a === b || (this.#regex.ignoresCase && a.toLowerCase() === b.toLowerCase()) ? after : -1;
  }

  *#looks({ body, reach }: Lookaround, at: number): CallSteps<boolean> {
    if (reach === undefined) return yield* this.#run(body, at, () => true);
    for (let start = at; start >= Math.max(0, at - reach); start--) {
      const splitsPair = this.#after(start - 1) > start;
      if (!splitsPair && (yield* this.#run(body, start, (end) => end === at))) return true;
    }
    return false;
  }
}

/** Compiles a pattern of PostgreSQL's syntax. @throws 2201B */
export function backtrackingRegex(pattern: string, options: RegexOptions): Regex {
  const compiler = new Compiler(pattern, options);
  const program = compiler.compile();
  const { groupCount, loopCount } = compiler;
  const { ignoresCase } = options;
  const compiled = {
    program,
    groupCount,
    loopCount,
    prefersLongest: prefersLongestMatch(pattern),
    ignoresCase,
  };
  return {
    *test(text, budget) {
      return (yield* new Search(compiled, text, true, budget).find(0)) !== undefined;
    },
    find: (text, start, budget) => new Search(compiled, text, false, budget).find(start),
  };
}
