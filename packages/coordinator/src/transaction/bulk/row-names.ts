import { utf8Decode, ByteWriter } from '@themisdb/base';
import { encodeString } from '@themisdb/storage/format';

export const nameKind = { plain: 0, key: 1, derived: 2 } as const;

/**
 * A node in a trie of attribute name sequences. Rows of one load usually have the same names in the same
 * order, so the next name is predicted and compared in place. No path in the trie repeats a name, so no
 * duplicate check is needed.
 */
export interface RowName {
  /** The name in JSON, without the opening quote but with the closing one. */
  readonly quoted: Uint8Array;
  /** The encoded name, including its header. */
  readonly encoded: Uint8Array;
  /** The `nameKind` of the name, if it is a top-level attribute. */
  readonly kind: number;
  readonly parent: RowName | undefined;
  readonly children: RowName[];
  /** The most recently used child. */
  likely: RowName | undefined;
}

const namesMax = 4096;
const childrenMax = 64;
const nameBytesMax = 64;
const quote = 0x22;

/**
 * A trie of attribute names. One instance serves top-level attributes, and another serves all nested
 * objects.
 */
export class RowNames {
  readonly #isTop: boolean;
  #root: RowName;
  #count = 0;

  constructor(isTop: boolean) {
    this.#isTop = isTop;
    this.#root = makeRoot();
  }

  /**
   * Returns the root, at the start of an object. A full trie is cleared first, so that unusual rows
   * cannot fill it permanently.
   */
  get root(): RowName {
    if (this.#count >= namesMax) {
      this.#root = makeRoot();
      this.#count = 0;
    }
    return this.#root;
  }

  /**
   * Returns the child of `parent` for the unquoted name at `source[start, end)`. Returns undefined, to
   * fall back to the full parser, if the name is a duplicate or unusual, or the trie is full.
   */
  next(parent: RowName, source: Uint8Array, start: number, end: number): RowName | undefined {
    for (const child of parent.children) {
      if (isAt(child.quoted, source, start)) return (parent.likely = child);
    }
    return this.#grow(parent, source.slice(start, end));
  }

  #grow(parent: RowName, name: Uint8Array): RowName | undefined {
    if (this.#count >= namesMax || parent.children.length >= childrenMax) return undefined;
    if (name.length > nameBytesMax || name.some((byte) => byte < 0x20 || byte === 0x5c))
      return undefined;
    // JavaScript objects list integer-like names first, regardless of their order in the text.
    if (name.length > 0 && name[0]! >= 0x30 && name[0]! <= 0x39) return undefined;
    const text = tryDecode(name);
    // Leave `_id` and `_urn` to the importer, because their values would be lost here.
    if (text === undefined || (this.#isTop && (text === '_id' || text === '_urn')))
      return undefined;
    const quoted = new Uint8Array(name.length + 1);
    quoted.set(name);
    quoted[name.length] = quote;
    for (let above: RowName | undefined = parent; above !== undefined; above = above.parent)
      if (above.quoted.length === quoted.length && isAt(above.quoted, quoted, 0)) return undefined;
    const child: RowName = {
      quoted,
      encoded: encodedName(text),
      kind: this.#isTop ? kindOf(text) : nameKind.plain,
      parent,
      children: [],
      likely: undefined,
    };
    parent.children.push(child);
    parent.likely = child;
    this.#count++;
    return child;
  }
}

/** Whether `source` contains `expected` at offset `at`. */
export function isAt(expected: Uint8Array, source: Uint8Array, at: number): boolean {
  for (let i = 0; i < expected.length; i++) if (expected[i] !== source[at + i]) return false;
  return true;
}

function makeRoot(): RowName {
  const nothing = new Uint8Array(0);
  const kind = nameKind.plain;
  return {
    quoted: nothing,
    encoded: nothing,
    kind,
    parent: undefined,
    children: [],
    likely: undefined,
  };
}

function kindOf(name: string): number {
  if (name === '_key') return nameKind.key;
  return name === '_rev' ? nameKind.derived : nameKind.plain;
}

function tryDecode(bytes: Uint8Array): string | undefined {
  try {
    return utf8Decode(bytes);
  } catch {
    return undefined;
  }
}

function encodedName(name: string): Uint8Array {
  const writer = new ByteWriter(name.length * 3 + 5);
  encodeString(writer, name);
  return writer.slice();
}
