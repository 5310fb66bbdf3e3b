/** The SQL/JSON path language (manual, section 9.16.2). A value is the canonical text of a path. */
import { utf8Encode, type Value } from '@themisdb/base';
import { budgetOf, decimalUnits, spend, utcContext } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { negate, parseDecimal, type Decimal } from './decimal.ts';
import {
  decodeText,
  defineType,
  invalidBinary,
  invalidInput,
  quoted,
  withoutNul,
} from './define.ts';
import { decimalOf, documentText, documentType, exactNumber } from './json.ts';
import { cachedParser, Scanner } from './scanner.ts';

export type PathStep =
  | { readonly kind: 'key'; readonly name: string }
  | { readonly kind: '.*' | '[*]' }
  | { readonly kind: '.**'; readonly from: number; readonly to: number }
  | { readonly kind: 'subscripts'; readonly ranges: readonly (readonly PathNode[])[] }
  | { readonly kind: 'filter'; readonly test: PathNode }
  | { readonly kind: 'method'; readonly name: string; readonly template: string | undefined };

export type PathNode =
  | { readonly kind: '$' | '@' | 'last' }
  | { readonly kind: 'literal'; readonly value: Value }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'access'; readonly base: PathNode; readonly steps: readonly PathStep[] }
  | {
      readonly kind: 'logic' | 'comparison' | 'arithmetic';
      readonly op: string;
      readonly left: PathNode;
      readonly right: PathNode;
    }
  | { readonly kind: '+' | '-' | '!' | 'exists' | 'is unknown'; readonly operand: PathNode }
  | {
      readonly kind: 'like_regex';
      readonly operand: PathNode;
      readonly pattern: string;
      readonly flags: string;
    };

export interface JsonPath {
  readonly isLax: boolean;
  readonly root: PathNode;
}

function isPredicate({ kind }: PathNode): boolean {
  return ['logic', 'comparison', '!', 'exists', 'is unknown', 'like_regex'].includes(kind);
}

const methods = ['type', 'size', 'double', 'ceiling', 'floor', 'abs', 'keyvalue', 'datetime'];
const identifier = /(?:[^ \t-\r?%$.[\]{}()|&!=<>@#,*:+/\\"-]|\\u\{\w*\}|\\[^])+/y;
const controls: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
/** The binary operators, from the lowest priority to the highest. */
const levels = [
  ['||'],
  ['&&'],
  ['==', '!=', '<>', '<=', '>=', '<', '>'],
  ['+', '-'],
  ['*', '/', '%'],
];
const comparisonLevel = 2;

class PathParser {
  readonly #scanner: Scanner;
  readonly #budget = budgetOf(utcContext);
  #filters = 0;
  #subscripts = 0;

  constructor(text: string) {
    this.#scanner = new Scanner(withoutNul(text));
  }

  parse(): JsonPath {
    if (this.#next().isAtEnd) throw invalidInput('jsonpath', this.#scanner.text);
    const isLax = this.#keyword('lax') || !this.#keyword('strict');
    const root = this.#binary(0);
    return this.#must(this.#next().isAtEnd && { isLax, root });
  }

  #next(): Scanner {
    while (this.#scanner.accept('/*')) this.#must(this.#scanner.read(/[^]*?\*\//y));
    return this.#scanner;
  }

  #accept(token: string): boolean {
    return this.#next().accept(token);
  }

  #must<T>(found: T | false | undefined): T {
    if (found !== undefined && found !== false) return found;
    const { text, at, isAtEnd } = this.#scanner;
    throw sqlError(
      '42601',
      `syntax error at ${isAtEnd ? 'end' : `or near ${quoted(String.fromCodePoint(text.codePointAt(at)!))}`} of jsonpath input`,
    );
  }

  #keyword(word: string): boolean {
    const { at } = this.#next();
    if (this.#scanner.read(identifier)?.[0].toLowerCase() === word) return true;
    this.#scanner.at = at;
    return false;
  }

  #unescaped(text: string): string {
    const plain = text.replace(
      /\\(?:u\{([\da-fA-F]{1,6})\}|u([\da-fA-F]{4})|x([\da-fA-F]{2})|([^]))/g,
      (_, a?: string, b?: string, c?: string, other?: string) => {
        if (other !== undefined)
          return this.#must(other !== 'u' && other !== 'x' && (controls[other] ?? other));
        const code = Number.parseInt((a ?? b ?? c)!, 16);
        if (code === 0) throw sqlError('22P05', 'unsupported Unicode escape sequence');
        return String.fromCodePoint(this.#must(code <= 0x10ffff && code));
      },
    );
    if (/\p{Surrogate}/u.test(plain)) throw invalidInput('jsonpath', text);
    return plain;
  }

  #string(): string | undefined {
    const text = this.#next().read(/"([^"\\]*(?:\\[^][^"\\]*)*)"/y)?.[1];
    return text && this.#unescaped(text);
  }

  #operand(node: PathNode, wantsPredicate: boolean): PathNode {
    return this.#must(isPredicate(node) === wantsPredicate && node);
  }

  #parenthesized(): PathNode {
    this.#must(this.#accept('('));
    const node = this.#binary(0);
    return this.#must(this.#accept(')') && node);
  }

  #binary(level: number): PathNode {
    if (level === levels.length) return this.#unary();
    const kind =
      level < comparisonLevel ? 'logic' : level === comparisonLevel ? 'comparison' : 'arithmetic';
    for (let node = this.#binary(level + 1); ;) {
      const op = levels[level]!.find((each) => this.#accept(each))?.replace('<>', '!=');
      if (op === undefined) return kind === 'comparison' ? this.#textTest(node) : node;
      node = {
        kind,
        op,
        left: this.#operand(node, kind === 'logic'),
        right: this.#operand(this.#binary(level + 1), kind === 'logic'),
      };
    }
  }

  #textTest(node: PathNode): PathNode {
    if (this.#keyword('starts')) {
      const right = this.#must(this.#keyword('with') && this.#primary());
      this.#must(
        right.kind === 'variable' || (right.kind === 'literal' && typeof right.value === 'string'),
      );
      return { kind: 'comparison', op: 'starts with', left: this.#operand(node, false), right };
    }
    if (!this.#keyword('like_regex')) return node;
    const [pattern, given] = [
      this.#must(this.#string()),
      this.#keyword('flag') ? this.#must(this.#string()) : '',
    ];
    this.#must(!/[^ismxq]/.test(given));
    if (given.includes('x') && !given.includes('q'))
      throw unsupported('the flag "x" of like_regex', 'Remove the white space from the pattern.');
    return {
      kind: 'like_regex',
      operand: this.#operand(node, false),
      pattern,
      flags: 'ismxq'.replace(/./g, (flag) => (given.includes(flag) ? flag : '')),
    };
  }

  #unary(): PathNode {
    if (this.#accept('!')) return { kind: '!', operand: this.#operand(this.#unary(), true) };
    if (this.#keyword('exists'))
      return { kind: 'exists', operand: this.#operand(this.#parenthesized(), false) };
    const kind = (['+', '-'] as const).find((sign) => this.#accept(sign));
    if (kind !== undefined) {
      const operand = this.#operand(this.#unary(), false);
      const number = operand.kind === 'literal' ? decimalOf(operand.value) : undefined;
      return number === undefined
        ? { kind, operand }
        : this.#number(kind === '-' ? negate(number) : number);
    }
    const base = this.#primary();
    if (this.#keyword('is'))
      return this.#must(
        this.#keyword('unknown') && { kind: 'is unknown', operand: this.#operand(base, true) },
      );
    const steps = base.kind === 'access' ? [...base.steps] : [];
    for (let step = this.#step(); step !== undefined; step = this.#step()) steps.push(step);
    return steps.length === 0
      ? base
      : { kind: 'access', base: base.kind === 'access' ? base.base : base, steps };
  }

  #number(value: Decimal): PathNode {
    this.#budget.spend(16 * decimalUnits(value));
    return { kind: 'literal', value: exactNumber(value) };
  }

  #primary(): PathNode {
    const scanner = this.#next();
    if (scanner.read(/(?=\()/y)) return this.#parenthesized();
    if (this.#accept('$')) {
      const name = scanner.read(/(?=")/y) ? this.#string() : scanner.read(identifier)?.[0];
      return name === undefined ? { kind: '$' } : { kind: 'variable', name };
    }
    if (this.#accept('@')) {
      if (this.#filters === 0) throw sqlError('42601', '@ is not allowed in root expressions');
      return { kind: '@' };
    }
    if (this.#keyword('last')) {
      if (this.#subscripts === 0)
        throw sqlError('42601', 'LAST is allowed only in array subscripts');
      return { kind: 'last' };
    }
    const [word, digits] =
      scanner.read(/true|false|null|((?:(?:0|[1-9]\d*)(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?)/y) ?? [];
    if (word === undefined) return { kind: 'literal', value: this.#must(this.#string()) };
    this.#must(scanner.read(identifier) === undefined);
    return digits === undefined
      ? { kind: 'literal', value: JSON.parse(word) as Value }
      : this.#number(parseDecimal(digits));
  }

  #step(): PathStep | undefined {
    if (this.#accept('?')) {
      this.#filters++;
      const test = this.#operand(this.#parenthesized(), true);
      this.#filters--;
      return { kind: 'filter', test };
    }
    if (this.#accept('[')) {
      const step: PathStep = this.#accept('*') ? { kind: '[*]' } : this.#ranges();
      return this.#must(this.#accept(']') && step);
    }
    if (!this.#accept('.')) return undefined;
    if (this.#accept('**')) return this.#depths();
    if (this.#accept('*')) return { kind: '.*' };
    const key = this.#string();
    const name =
      key ??
      this.#unescaped(
        this.#must(this.#scanner.read(/(?!\d)/y) && this.#scanner.read(identifier))[0],
      );
    const method = name.toLowerCase();
    if (key !== undefined || !methods.includes(method) || !this.#accept('('))
      return { kind: 'key', name };
    const template = method === 'datetime' ? this.#string() : undefined;
    return this.#must(this.#accept(')') && { kind: 'method', name: method, template });
  }

  #ranges(): PathStep {
    const bound = (): PathNode => this.#operand(this.#binary(0), false);
    const ranges: PathNode[][] = [];
    this.#subscripts++;
    do ranges.push([bound(), ...(this.#keyword('to') ? [bound()] : [])]);
    while (this.#accept(','));
    this.#subscripts--;
    return { kind: 'subscripts', ranges };
  }

  #depths(): PathStep {
    if (!this.#accept('{')) return { kind: '.**', from: 0, to: Infinity };
    const depth = (): number =>
      this.#keyword('last') ? Infinity : Number(this.#must(this.#scanner.read(/\d{1,9}/y))[0]);
    const from = depth();
    const to = this.#keyword('to') ? depth() : from;
    return this.#must(this.#accept('}') && { kind: '.**', from, to });
  }
}

/** Decodes a value. */
export const treeOfPath: (text: string) => JsonPath = cachedParser((text) =>
  new PathParser(text).parse(),
);

function priorityOf(node: PathNode): number {
  if ('op' in node)
    return node.kind === 'comparison'
      ? comparisonLevel
      : levels.findIndex((level) => level.includes(node.op));
  return levels.length + Number(node.kind !== '+' && node.kind !== '-');
}

function stepText(step: PathStep): string {
  switch (step.kind) {
    case 'key':
      return `.${JSON.stringify(step.name)}`;
    case 'method':
      return `.${step.name}(${JSON.stringify(step.template) ?? ''})`;
    case 'filter':
      return `?(${nodeText(step.test)})`;
    case 'subscripts':
      return `[${step.ranges.map((range) => range.map((bound) => nodeText(bound)).join(' to ')).join()}]`;
    case '.**':
      return `.**{${[...new Set([step.from, step.to])].join(' to ')}}`
        .replace('Infinity', 'last')
        .replace('{0 to last}', '');
    default:
      return step.kind;
  }
}

function nodeText(node: PathNode, hasParentheses: boolean = false): string {
  const operand = (inner: PathNode): string =>
    nodeText(inner, priorityOf(inner) <= priorityOf(node));
  const enclosed = (text: string): string => (hasParentheses ? `(${text})` : text);
  if ('op' in node) return enclosed(`${operand(node.left)} ${node.op} ${operand(node.right)}`);
  switch (node.kind) {
    case 'literal':
      return documentText(node.value);
    case 'variable':
      return `$${JSON.stringify(node.name)}`;
    case 'access': {
      const { base, steps } = node;
      const isCompound =
        'op' in base ||
        'operand' in base ||
        (base.kind === 'literal' && documentType(base.value) === 'number');
      return (isCompound ? `(${nodeText(base)})` : nodeText(base)) + steps.map(stepText).join('');
    }
    case '+':
    case '-':
      return enclosed(node.kind + operand(node.operand));
    case '!':
      return `!(${nodeText(node.operand)})`;
    case 'exists':
      return `exists (${nodeText(node.operand)})`;
    case 'is unknown':
      return `(${nodeText(node.operand)}) is unknown`;
    case 'like_regex':
      return enclosed(
        `${operand(node.operand)} like_regex ${JSON.stringify(node.pattern)}${node.flags && ` flag "${node.flags}"`}`,
      );
    default:
      return node.kind;
  }
}

function canonicalPath(text: string, context: SqlContext = utcContext): string {
  spend(context, 128 * text.length);
  const { isLax, root } = treeOfPath(text);
  const canonical = (isLax ? '' : 'strict ') + nodeText(root, true);
  spend(context, 128 * Math.max(0, canonical.length - text.length));
  return canonical;
}

export const jsonpath: SqlType = defineType<string>({
  oid: 4072,
  name: 'jsonpath',
  category: 'U',
  isComparable: false,
  input: canonicalPath,
  output: (value) => value,
  // The text follows a version number.
  receive(bytes) {
    if (bytes[0] !== 1) throw invalidBinary();
    return canonicalPath(decodeText(bytes, 1));
  },
  send: (value) => utf8Encode(`\x01${value}`),
});
