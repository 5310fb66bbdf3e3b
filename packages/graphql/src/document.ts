import {
  getOperationAST,
  GraphQLError,
  isExecutableDefinitionNode,
  Kind,
  Lexer,
  parse,
  Source,
  TokenKind,
  type DocumentNode,
  type FragmentDefinitionNode,
  type GraphQLSchema,
  type OperationDefinitionNode,
  type SelectionSetNode,
} from 'graphql';
import { FieldMerger, type ResponseKey } from './field-merger.ts';
import { invalidRequest, overLimit, withTypedErrors } from './errors.ts';

/** Validation cannot pause, and is quadratic in places. These limits keep it short. */
const max = {
  characters: 1_000_000,
  tokens: 10_000,
  brackets: 40,
  fields: 1000,
  depth: 20,
  definitions: 100,
};

/** The search for a similar name is quadratic in the length, and every row of a response repeats its aliases. */
export const nameLengthMax = 1000;

/** A parsed request text that is within the limits. */
export class Document {
  readonly tree: DocumentNode;
  readonly fragments: ReadonlyMap<string, FragmentDefinitionNode>;
  readonly validFor: WeakSet<GraphQLSchema> = new WeakSet();

  /** @throws GRAPHQL_INVALID, LIMIT_EXCEEDED */
  constructor(text: string) {
    if (text.length > max.characters) throw overLimit('characters', max.characters);
    this.tree = withTypedErrors(() => {
      checkTokens(text);
      return parse(text);
    });
    // The library would scan the text for each node of an error. `invalidRequest` takes the positions from the tokens.
    this.tree.loc!.source.body = '';
    const { definitions } = this.tree;
    const foreign = definitions.find((each) => !isExecutableDefinitionNode(each));
    if (foreign !== undefined)
      throw invalidRequest([
        new GraphQLError('A request may define only operations and fragments.', { nodes: foreign }),
      ]);
    if (definitions.length > max.definitions)
      throw overLimit('operations and fragments', max.definitions);
    this.fragments = new Map(
      definitions.flatMap((each) =>
        each.kind === Kind.FRAGMENT_DEFINITION ? [[each.name.value, each]] : [],
      ),
    );
    withTypedErrors(() => this.#checkSelections());
  }

  /** @throws GRAPHQL_INVALID */
  operation(name: string | null | undefined): OperationDefinitionNode {
    const found = getOperationAST(this.tree, name);
    if (found) return found;
    const message =
      typeof name === 'string'
        ? `The document has no operation "${name}".`
        : 'The document must have one operation, unless operationName selects one.';
    throw invalidRequest([new GraphQLError(message)]);
  }

  /** Counts and merges the selections with all fragments expanded. A cycle of fragments exceeds a limit. */
  #checkSelections(): void {
    const { definitions } = this.tree;
    const merger = new FieldMerger();
    const visited = new Set<SelectionSetNode>();
    let fields = 0;
    const visit = (set: SelectionSetNode | undefined, parent: ResponseKey, depth: number): void => {
      if (set === undefined) return;
      if (depth > max.depth) throw overLimit('levels of fields', max.depth);
      visited.add(set);
      for (const node of set.selections) {
        if (++fields > max.fields)
          throw overLimit('fields, with all fragments expanded', max.fields);
        if (node.kind === Kind.FIELD) visit(node.selectionSet, merger.add(node, parent), depth + 1);
        else
          visit(
            (node.kind === Kind.INLINE_FRAGMENT ? node : this.fragments.get(node.name.value))
              ?.selectionSet,
            parent,
            depth,
          );
      }
    };
    for (const kind of [Kind.OPERATION_DEFINITION, Kind.FRAGMENT_DEFINITION])
      for (const each of definitions)
        if (each.kind === kind && 'selectionSet' in each && !visited.has(each.selectionSet))
          visit(each.selectionSet, { children: new Map() }, 1);
  }
}

const literals = new Set([
  TokenKind.INT,
  TokenKind.FLOAT,
  TokenKind.STRING,
  TokenKind.BLOCK_STRING,
]);

/** Replaces the strings and numbers of a valid document by question marks. */
export function withoutLiterals(text: string): string {
  const lexer = new Lexer(new Source(text));
  let result = '';
  while (lexer.advance().kind !== TokenKind.EOF) {
    const { kind, start, end } = lexer.token;
    result +=
      (start > lexer.lastToken.end ? ' ' : '') +
      (literals.has(kind) ? '?' : text.slice(start, end));
  }
  return result;
}

/** The texts of the numbers in a valid document. */
export function numbersIn(text: string): string[] {
  const lexer = new Lexer(new Source(text));
  const numbers: string[] = [];
  while (lexer.advance().kind !== TokenKind.EOF)
    if (lexer.token.kind === TokenKind.INT || lexer.token.kind === TokenKind.FLOAT)
      numbers.push(lexer.token.value);
  return numbers;
}

/** The parser is recursive, so the nesting is checked before it runs. */
function checkTokens(text: string): void {
  const lexer = new Lexer(new Source(text));
  for (let tokens = 1, depth = 0; lexer.advance().kind !== TokenKind.EOF; tokens++) {
    const { kind, start, end } = lexer.token;
    if (kind === TokenKind.NAME && end - start > nameLengthMax)
      throw overLimit('characters in a name', nameLengthMax);
    if (kind === TokenKind.BRACE_L || kind === TokenKind.BRACKET_L) depth++;
    if (kind === TokenKind.BRACE_R || kind === TokenKind.BRACKET_R) depth--;
    if (depth > max.brackets) throw overLimit('nested brackets', max.brackets);
    if (tokens > max.tokens) throw overLimit('tokens', max.tokens);
  }
}
