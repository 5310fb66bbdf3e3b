/** tsquery, whose value is its canonical text. The empty query has no tree, and matches nothing. */
import { concatBytes, utf8Encode } from '@themisdb/base';
import { mustFitBudget, spend } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { defineType, invalidBinary, invalidParameter, quoted, withoutNul } from './define.ts';
import { bigEndian, BinaryReader, cachedParser, Scanner } from './scanner.ts';
import { lexemeText, readLexeme, weightNames } from './tsvector.ts';

export interface QueryTerm {
  readonly op: 'term';
  /** Empty for a stop word. */
  readonly lexeme: string;
  readonly isPrefix: boolean;
  /** One bit for each accepted weight, or 0 for any. */
  readonly weights: number;
}

export interface QueryPair {
  readonly op: '&' | '|' | '<->';
  readonly left: QueryNode;
  readonly right: QueryNode;
  readonly distance: number;
}

export type QueryNode = QueryTerm | QueryPair | { readonly op: '!'; readonly operand: QueryNode };

const termsMax = 1_000;
const priorities = { '|': 1, '&': 2, '<->': 3, '!': 4 };

export function termOf(lexeme: string): QueryTerm {
  return { op: 'term', lexeme, isPrefix: false, weights: 0 };
}

export function pairOf(
  op: QueryPair['op'],
  left: QueryNode,
  right: QueryNode,
  distance: number = 1,
): QueryPair {
  if (distance < 0 || distance > 16_384)
    throw invalidParameter(
      'distance in phrase operator must be an integer value between zero and 16384 inclusive',
    );
  return { op, left, right, distance: op === '<->' ? distance : 0 };
}

/** Lists each node before its operands, the right one first. @throws 54000 if they are too many. */
export function nodesOf(query: QueryNode | undefined): QueryNode[] {
  const nodes: QueryNode[] = [];
  for (const pending = query ? [query] : []; pending.length > 0;) {
    const node = pending.pop()!;
    if (nodes.push(node) > 2 * termsMax)
      throw sqlError('54000', `a text search can have at most ${termsMax} terms`);
    if (node.op !== 'term')
      pending.push(...(node.op === '!' ? [node.operand] : [node.left, node.right]));
  }
  return nodes;
}

/** @param convert Replaces each term as it was written. */
export function parseQuery(
  text: string,
  convert: (term: QueryTerm) => QueryNode = (term) => term,
): QueryNode | undefined {
  const malformed = (): Error => sqlError('42601', `syntax error in tsquery: ${quoted(text)}`);
  const scanner = new Scanner(withoutNul(text));
  const operand = (): QueryNode => {
    if (scanner.accept('!')) return { op: '!', operand: operand() };
    if (scanner.accept('(')) {
      const inner = chain('|');
      if (!scanner.accept(')')) throw malformed();
      return inner;
    }
    const lexeme = scanner.accept(':') ? '' : readLexeme(scanner, /[ \t-\r!&|()<:]/);
    if (lexeme === '') throw malformed();
    const flags = scanner.read(/:[*a-d]*/iy)?.[0].toUpperCase() ?? '';
    const weights = [0, 1, 2, 3].reduce(
      (all, i) => all | (Number(flags.includes(weightNames[i]!)) << i),
      0,
    );
    return convert({ op: 'term', lexeme, isPrefix: flags.includes('*'), weights });
  };
  const phrase = (): QueryNode => {
    for (let node = operand(); ;) {
      const match = scanner.skipSpace().read(/<(?:-|(\d+))>/y);
      if (match === undefined) return node;
      node = pairOf('<->', node, operand(), Number(match[1] ?? 1));
    }
  };
  const chain = (op: '&' | '|'): QueryNode => {
    const next = (): QueryNode => (op === '|' ? chain('&') : phrase());
    let node = next();
    while (scanner.accept(op)) node = pairOf(op, node, next());
    return node;
  };
  const query = scanner.skipSpace().isAtEnd ? undefined : chain('|');
  if (!scanner.isAtEnd) throw malformed();
  return query;
}

/** Decodes a value. */
export const treeOfQuery: (query: string) => QueryNode | undefined = cachedParser(parseQuery);

/** Encodes a value. */
export function queryText(query: QueryNode | undefined): string {
  return nodesOf(query).length === 0 ? '' : nodeText(query!, 0);
}

function nodeText(node: QueryNode, outer: number): string {
  if (node.op === '!') return `!${nodeText(node.operand, priorities['!'])}`;
  if (node.op === 'term') {
    const flags =
      (node.isPrefix ? '*' : '') +
      [3, 2, 1, 0].map((i) => ((node.weights >> i) & 1 ? weightNames[i] : '')).join('');
    return lexemeText(node.lexeme) + (flags && `:${flags}`);
  }
  const [priority, isPhrase] = [priorities[node.op], node.op === '<->'];
  const text = `${nodeText(node.left, priority)} ${isPhrase && node.distance !== 1 ? `<${node.distance}>` : node.op} ${nodeText(node.right, priority + Number(isPhrase))}`;
  return priority < outer ? `( ${text} )` : text;
}

const operatorCodes = [undefined, '!', '&', '|', '<->'] as const;

function receiveNode(reader: BinaryReader): QueryNode {
  if (reader.integer(1) === 1)
    return {
      op: 'term',
      weights: reader.integer(1),
      isPrefix: reader.integer(1) !== 0,
      lexeme: reader.text(),
    };
  const op = operatorCodes[reader.integer(1)];
  if (op === undefined) throw invalidBinary();
  const [distance, right] = [op === '<->' ? reader.integer(2) : 0, receiveNode(reader)];
  return op === '!' ? { op, operand: right } : pairOf(op, receiveNode(reader), right, distance);
}

function sendNode(node: QueryNode): Uint8Array[] {
  if (node.op === 'term')
    return [Uint8Array.of(1, node.weights, Number(node.isPrefix)), utf8Encode(`${node.lexeme}\0`)];
  return [
    Uint8Array.of(2, operatorCodes.indexOf(node.op)),
    ...(node.op === '<->' ? [bigEndian(node.distance, 2)] : []),
  ];
}

export const tsquery: SqlType = defineType<string>({
  oid: 3615,
  name: 'tsquery',
  category: 'U',
  input(text, context) {
    spend(context, 32 * text.length);
    return queryText(parseQuery(text));
  },
  output: (value) => value,
  receive(bytes) {
    mustFitBudget(32 * bytes.length);
    const reader = new BinaryReader(bytes);
    return reader.integer(4) === 0 ? '' : queryText(parseQuery(queryText(receiveNode(reader))));
  },
  send(value) {
    const nodes = nodesOf(treeOfQuery(value));
    return concatBytes(bigEndian(nodes.length, 4), ...nodes.flatMap(sendNode));
  },
});
