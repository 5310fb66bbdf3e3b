/**
 * Parses PostgreSQL's regular expressions. The shape of the tree decides how a match is divided among the groups
 * (manual, section 9.7.3.5), so it is the same as in PostgreSQL.
 */
import { sqlError } from '../errors.ts';

type Preference = 'longest' | 'shortest' | undefined;

interface Traits {
  readonly preference: Preference;
  /** Whether it has parts of both preferences. */
  readonly isMixed: boolean;
  /** The numbers of the capturing groups in it. */
  readonly groups: readonly number[];
  readonly hasReference: boolean;
}

type Shape =
  | { readonly kind: 'character' | 'anchor'; readonly source: string }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly RegexNode[] }
  | {
      readonly kind: 'repeat';
      readonly body: RegexNode;
      readonly least: number;
      readonly most: number;
    }
  /** The body of a back reference is that of its group. */
  | { readonly kind: 'group' | 'reference'; readonly body: RegexNode; readonly group: number }
  | {
      readonly kind: 'lookaround';
      readonly body: RegexNode;
      readonly isBehind: boolean;
      readonly isNegated: boolean;
    };

export type RegexNode = Shape & Traits;

const lengthMax = 10_000;
const depthMax = 200;
const repetitionsMax = 255;

export const regexTokens: RegExp =
  /\(\?(?:[:=!]|<[=!])|(?:[*+?]|\{\d+(?:,\d*)?\})\??|\[\^?\]?(?:\[[:.=][^\]]{1,30}[:.=]\]|\\[^]|[^\]\\])*\]?|\\(?:u[\da-fA-F]{4}|U[\da-fA-F]{8}|x[\da-fA-F]+|0[0-7]{0,2}|\d{1,3}|[^])|[^]/gu;

const isQuantifier = (token = ''): boolean => /^([*+?]|\{\d)/.test(token);

export function invalidRegex(reason: string = 'it is malformed or too complex'): Error {
  return sqlError('2201B', `invalid regular expression: ${reason}`);
}

/** A node without a preference of its own has that of its first part that has one. */
function nodeOf(shape: Shape, parts: readonly RegexNode[] = [], own?: Preference): RegexNode {
  const preference = own ?? parts.find((part) => part.preference)?.preference;
  return {
    ...shape,
    preference,
    isMixed: parts.some((part) => part.isMixed || (part.preference ?? preference) !== preference),
    groups: [
      ...(shape.kind === 'group' ? [shape.group] : []),
      ...parts.flatMap((part) => part.groups),
    ],
    hasReference: shape.kind === 'reference' || parts.some((part) => part.hasReference),
  };
}

function sequenceOf(parts: readonly RegexNode[]): RegexNode {
  return parts.length === 1 ? parts[0]! : nodeOf({ kind: 'sequence', parts }, parts);
}

function repeated(body: RegexNode, quantifier: string): RegexNode {
  const counts = { '*': '0,', '+': '1,', '?': '0,1' }[quantifier[0]!] ?? quantifier;
  const [, first, comma, second] = /(\d+)(,?)(\d*)/.exec(counts)!;
  const least = Number(first);
  const most = comma === '' ? least : Number(second || Infinity);
  if (least > most || Number(second || first) > repetitionsMax)
    throw invalidRegex('invalid repetition count(s)');
  if (most === 0) return sequenceOf([]);
  const own = comma === '' ? body.preference : /.\?$/.test(quantifier) ? 'shortest' : 'longest';
  if (least === 0 || body.groups.length === 0 || body.hasReference)
    return nodeOf({ kind: 'repeat', body, least, most }, [body], own);
  // Only the last repetition captures, and it gets the text that the earlier ones leave.
  return sequenceOf([
    nodeOf({ kind: 'repeat', body, least: least - 1, most: most - 1 }, [], own),
    body,
  ]);
}

export class RegexTree {
  readonly root: RegexNode;
  groupCount = 0;
  /** Whether it has a back reference, lookaround, `\m` or `\M`, which RE2 lacks. */
  isExtended = false;
  /** Whether it has no alternatives, and repeats only single characters. */
  isFlat = true;
  readonly #tokens: string[];
  readonly #closedGroups = new Map<number, RegexNode>();
  #lookDepth = 0;

  /** @throws 2201B */
  constructor(pattern: string) {
    if (pattern.length > lengthMax) throw invalidRegex();
    this.#tokens = [...(pattern.match(regexTokens) ?? [])].reverse();
    this.root = this.#choice(0);
    if (this.#tokens.length > 0) throw invalidRegex('parentheses () not balanced');
  }

  #choice(depth: number): RegexNode {
    if (depth > depthMax) throw invalidRegex();
    const parts = [this.#sequence(depth)];
    while (this.#tokens.at(-1) === '|') {
      this.#tokens.pop();
      this.isFlat = false;
      parts.push(this.#sequence(depth));
    }
    return parts.length === 1 ? parts[0]! : nodeOf({ kind: 'choice', parts }, parts, 'longest');
  }

  /** Neighbours that capture nothing and have the same preference form one part. */
  #sequence(depth: number): RegexNode {
    const runs: RegexNode[][] = [[]];
    let preference: Preference;
    while (!['|', ')', undefined].includes(this.#tokens.at(-1))) {
      let node = this.#atom(this.#tokens.pop()!, depth);
      if (isQuantifier(this.#tokens.at(-1))) {
        this.isFlat &&= node.kind === 'character';
        node = repeated(node, this.#tokens.pop()!);
      }
      preference ??= node.preference;
      if (
        node.groups.length > 0 ||
        node.hasReference ||
        node.isMixed ||
        (node.preference ?? preference) !== preference
      ) {
        runs.push([node], []);
        preference = undefined;
      } else runs.at(-1)!.push(node);
    }
    return sequenceOf(runs.filter((run) => run.length > 0).map(sequenceOf));
  }

  #atom(token: string, depth: number): RegexNode {
    if (isQuantifier(token)) throw invalidRegex('quantifier operand invalid');
    this.isExtended ||= /^(\\[1-9mM]\d*|\(\?<?[=!])$/.test(token);
    if (token.startsWith('(')) return this.#group(token, depth);
    // Several digits are an octal code, unless there are so many groups.
    const group = /^\\[1-9]/.test(token) ? Number(token.slice(1)) : Infinity;
    if (group > Math.max(9, this.groupCount))
      return nodeOf({
        kind: /^([$^]|\\[AZmMyY])$/.test(token) ? 'anchor' : 'character',
        source: token,
      });
    const body = this.#closedGroups.get(group);
    if (body === undefined || this.#lookDepth > 0)
      throw invalidRegex('invalid backreference number');
    return nodeOf({ kind: 'reference', body, group });
  }

  #group(opening: string, depth: number): RegexNode {
    const isLook = /[=!]$/.test(opening);
    // Parentheses within a lookaround do not capture.
    const group = opening === '(' && this.#lookDepth === 0 ? ++this.groupCount : undefined;
    this.#lookDepth += Number(isLook);
    const body = this.#choice(depth + 1);
    this.#lookDepth -= Number(isLook);
    if (this.#tokens.pop() !== ')') throw invalidRegex('parentheses () not balanced');
    if (isLook)
      return nodeOf({
        kind: 'lookaround',
        body,
        isBehind: opening.includes('<'),
        isNegated: opening.endsWith('!'),
      });
    if (group === undefined) return body;
    this.#closedGroups.set(group, body);
    return nodeOf({ kind: 'group', body, group }, [body]);
  }
}
