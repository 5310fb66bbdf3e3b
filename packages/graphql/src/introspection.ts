/**
 * Executes the root fields that describe the schema. The library's executor cannot pause, and the response can be
 * far larger than the request and the schema together. This one yields its JSON in pieces, and ends at a limit.
 */
import {
  getNamedType,
  isEnumType,
  isInputObjectType,
  isObjectType,
  type GraphQLResolveInfo,
  type GraphQLSchema,
} from 'graphql';
import { themisError } from '@themisdb/protocol';
import type { Selected } from './selection.ts';

const pieceLength = 16_384;
/** The average length of a type, field or argument in the usual introspection query, without its names and description. */
const elementLength = 150;
const descriptionsMax = 4;
const lengthsMax = new WeakMap<GraphQLSchema, number>();

/** Describes the schema for one request, whose root fields share the limit. */
export class Introspection {
  readonly #schema: GraphQLSchema;
  /** The text since the last piece. */
  readonly #pending: string[] = [];
  #length = 0;
  #yieldedLength = 0;

  constructor(schema: GraphQLSchema) {
    this.#schema = schema;
  }

  /** Yields the JSON of a root field. @throws LIMIT_EXCEEDED */
  *describe(root: Selected): Generator<string> {
    yield* this.#value(this.#resolve(root, undefined), root);
    yield this.#takePiece();
  }

  #resolve({ field, parentType, args }: Selected, source: unknown): unknown {
    const info = { schema: this.#schema, parentType } as GraphQLResolveInfo;
    return field.resolve!(source, args, undefined, info);
  }

  *#value(value: unknown, selected: Selected): Generator<string> {
    if (value === null || value === undefined || selected.isLeaf)
      this.#write(JSON.stringify(value ?? null));
    else if (Array.isArray(value)) {
      this.#write('[');
      for (const [i, item] of value.entries()) {
        if (i > 0) this.#write(',');
        yield* this.#value(item, selected);
      }
      this.#write(']');
    } else {
      this.#write('{');
      for (const [i, child] of selected.children.entries()) {
        this.#write(`${i > 0 ? ',' : ''}"${child.alias}":`);
        yield* this.#value(this.#resolve(child, value), child);
      }
      this.#write('}');
    }
    if (this.#length - this.#yieldedLength >= pieceLength) yield this.#takePiece();
  }

  #write(text: string): void {
    this.#pending.push(text);
    this.#length += text.length;
  }

  #takePiece(): string {
    this.#yieldedLength = this.#length;
    const max = lengthMaxOf(this.#schema);
    if (this.#length <= max) return this.#pending.splice(0).join('');
    throw themisError('LIMIT_EXCEEDED', {
      message: `a GraphQL request may describe this schema in at most ${max} characters, which is enough for all of it; select each part only once`,
      details: { limit: 'characters of introspection', max },
    });
  }
}

/** The limit grows with the schema, so that tools can always read the whole of it. */
function lengthMaxOf(schema: GraphQLSchema): number {
  if (!lengthsMax.has(schema)) {
    let length = 0;
    for (const { name, description, typeName = '' } of elementsOf(schema))
      length += elementLength + name.length + typeName.length + (description?.length ?? 0);
    lengthsMax.set(schema, 1_000_000 + descriptionsMax * length);
  }
  return lengthsMax.get(schema)!;
}

interface Element {
  readonly name: string;
  readonly description: string | null | undefined;
  readonly typeName?: string;
}

function* elementsOf(schema: GraphQLSchema): Generator<Element> {
  for (const type of Object.values(schema.getTypeMap())) {
    yield type;
    if (isEnumType(type)) yield* type.getValues();
    const members = isObjectType(type)
      ? Object.values(type.getFields()).flatMap((field) => [field, ...field.args])
      : Object.values(isInputObjectType(type) ? type.getFields() : {});
    for (const { name, description, type: own } of members)
      yield { name, description, typeName: getNamedType(own).name };
  }
}
