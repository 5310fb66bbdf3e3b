/**
 * A node in a trie of attribute name sequences. The documents of one collection mostly have the same
 * attribute names in the same order. The parser therefore predicts the next name from the trie, and only
 * checks that the text matches. This saves creating a string for the name. It also saves the check for
 * duplicate names, because no path through the trie contains a name twice.
 */
export interface NameNode {
  readonly name: string;
  /** The name as it appears in the text, without the opening quote but with the closing one. */
  readonly quoted: string;
  /** The child that was added or looked up last. */
  likely: NameNode | undefined;
  children: Map<string, NameNode> | undefined;
}

const nodesMax = 4096;
const childrenMax = 64;
const nameLengthMax = 64;

export class NameTrie {
  #root: NameNode = makeNode('');
  #nodes = 1;

  /**
   * The node at which an object starts. A full trie is reset here, so that unusual data cannot fill it
   * permanently.
   */
  get root(): NameNode {
    if (this.#nodes >= nodesMax) {
      this.#root = makeNode('');
      this.#nodes = 1;
    }
    return this.#root;
  }

  /** Looks up the child of `node` for `name`, and makes it the prediction for the next lookup. */
  child(node: NameNode | undefined, name: string): NameNode | undefined {
    const found = node?.children?.get(name);
    if (found !== undefined) node!.likely = found;
    return found;
  }

  /**
   * Adds `name`, which must not occur on the path to `node`. Returns undefined if the name has escapes
   * or is too long, or if the trie is full. The rest of the object then bypasses the trie.
   */
  grow(node: NameNode | undefined, name: string): NameNode | undefined {
    if (node === undefined || this.#nodes >= nodesMax) return undefined;
    if (name.length > nameLengthMax || needsEscape.test(name)) return undefined;
    const children = (node.children ??= new Map<string, NameNode>());
    if (children.size >= childrenMax) return undefined;
    const child = makeNode(name);
    children.set(name, child);
    node.likely = child;
    this.#nodes++;
    return child;
  }
}

const needsEscape = /["\\\u0000-\u001f]/;

function makeNode(text: string): NameNode {
  // Intern the name: V8 sets a property faster with an interned string than with a slice of the text.
  const [name] = Object.keys({ [text]: 0 }) as [string];
  return { name, quoted: `${name}"`, likely: undefined, children: undefined };
}
