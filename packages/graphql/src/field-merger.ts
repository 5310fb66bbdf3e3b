import {
  GraphQLError,
  Kind,
  type ArgumentNode,
  type FieldNode,
  type ObjectFieldNode,
  type ValueNode,
} from 'graphql';

/** A position in the response, with the first field that has selected it. */
export interface ResponseKey {
  readonly first?: FieldNode;
  readonly children: Map<string, ResponseKey>;
}

/**
 * Implements "Field Selection Merging" of the specification in linear time. The schema has no abstract types, so the
 * fields at one position can be merged if each has the name and the arguments of the first.
 */
export class FieldMerger {
  /** Fragments repeat their fields, so each signature is computed once, and compared by its number. */
  readonly #numbersByNode = new Map<FieldNode, number>();
  readonly #numbersByText = new Map<string, number>();

  /** Returns the position of a field. @throws GraphQLError if another field has that position. */
  add(node: FieldNode, parent: ResponseKey): ResponseKey {
    const alias = (node.alias ?? node.name).value;
    if (!parent.children.has(alias))
      parent.children.set(alias, { first: node, children: new Map() });
    const key = parent.children.get(alias)!;
    const first = key.first!;
    if (first === node || this.#signatureOf(first) === this.#signatureOf(node)) return key;
    throw new GraphQLError(
      `Fields "${alias}" conflict because they have different names or arguments. Use different aliases to fetch both.`,
      { nodes: [first, node] },
    );
  }

  #signatureOf(node: FieldNode): number {
    if (!this.#numbersByNode.has(node)) {
      const text = `${node.name.value}(${membersText(node.arguments ?? [])})`;
      if (!this.#numbersByText.has(text)) this.#numbersByText.set(text, this.#numbersByText.size);
      this.#numbersByNode.set(node, this.#numbersByText.get(text)!);
    }
    return this.#numbersByNode.get(node)!;
  }
}

function membersText(members: readonly (ArgumentNode | ObjectFieldNode)[]): string {
  return members
    .map(({ name, value }) => `${name.value}:${valueText(value)}`)
    .sort()
    .join();
}

function valueText(node: ValueNode): string {
  if (node.kind === Kind.OBJECT) return `{${membersText(node.fields)}}`;
  if (node.kind === Kind.LIST) return `[${node.values.map(valueText).join()}]`;
  if (node.kind === Kind.VARIABLE) return `$${node.name.value}`;
  if (node.kind === Kind.STRING) return JSON.stringify(node.value);
  return node.kind === Kind.NULL ? 'null' : String(node.value);
}
