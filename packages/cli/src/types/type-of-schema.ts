import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';

/** The maximum depth to which `$ref` is followed. Beyond it, a recursive schema becomes `unknown`. */
const referencesMax = 3;

/**
 * Converts a JSON Schema to a TypeScript type. Constraints that types cannot express, such as patterns,
 * are omitted, so the server may still reject a value of that type.
 */
export function typeOfSchema(schema: Value): string {
  return new SchemaTypes(schema).typeOf(schema, 0, referencesMax);
}

class SchemaTypes {
  readonly #root: Value;

  constructor(root: Value) {
    this.#root = root;
  }

  typeOf(schema: Value, depth: number, references: number): string {
    if (schema === false) return 'never';
    if (!isObject(schema)) return 'unknown';
    const of = (part: Value): string => this.typeOf(part, depth, references);
    const { $ref, enum: values, allOf, anyOf, oneOf } = schema;
    if (typeof $ref === 'string')
      return references === 0 ? 'unknown' : this.typeOf(this.#target($ref), depth, references - 1);
    if ('const' in schema) return literal(schema['const']!);
    if (isArray(values)) return union(values.map(literal));
    const parts = [this.#ownType(schema, depth, references)];
    if (isArray(allOf)) parts.push(...allOf.map(of));
    for (const choice of [anyOf, oneOf]) if (isArray(choice)) parts.push(union(choice.map(of)));
    const known = parts.filter((part) => part !== 'unknown');
    if (known.length < 2) return known[0] ?? 'unknown';
    return known.map(grouped).join(' & ');
  }

  #ownType(schema: ValueObject, depth: number, references: number): string {
    const given = schema['type'] ?? (isObject(schema['properties'] ?? null) ? 'object' : null);
    const types = isArray(given) ? given : [given];
    return union(types.map((type) => this.#typeNamed(type, schema, depth, references)));
  }

  #typeNamed(type: Value, schema: ValueObject, depth: number, references: number): string {
    switch (type) {
      case 'string':
      case 'boolean':
      case 'null':
        return type;
      case 'number':
      case 'integer':
        return isSafe(schema['minimum']) && isSafe(schema['maximum'])
          ? 'number'
          : 'number | bigint';
      case 'array':
        return `${grouped(this.typeOf(schema['items'] ?? true, depth, references))}[]`;
      case 'object':
        return this.#objectType(schema, depth, references);
      default:
        return 'unknown';
    }
  }

  #objectType(schema: ValueObject, depth: number, references: number): string {
    const properties = schema['properties'] ?? {};
    const required = schema['required'] ?? [];
    if (!isObject(properties) || Object.keys(properties).length === 0) {
      const others = schema['additionalProperties'] ?? true;
      return `Record<string, ${this.typeOf(others, depth, references)}>`;
    }
    const members = Object.entries(properties).map(([name, property]) => ({
      name,
      type: this.typeOf(property, depth + 1, references),
      isRequired: isArray(required) && required.includes(name),
    }));
    return objectType(members, depth);
  }

  #target(reference: string): Value {
    let current: Value = this.#root;
    for (const part of reference.slice(1).split('/').slice(1)) {
      const name = part.replaceAll('~1', '/').replaceAll('~0', '~');
      current = isObject(current) ? (current[name] ?? true) : true;
    }
    return current;
  }
}

export interface Member {
  readonly name: string;
  readonly type: string;
  readonly isRequired: boolean;
}

/** Renders a multi-line object type, indented by `depth` levels. */
export function objectType(members: readonly Member[], depth = 0): string {
  const indent = '  '.repeat(depth);
  const lines = members.map(({ name, type, isRequired }) => {
    return `${indent}  ${memberName(name)}${isRequired ? '' : '?'}: ${type};\n`;
  });
  return `{\n${lines.join('')}${indent}}`;
}

export function memberName(name: string): string {
  return /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(name) ? name : JSON.stringify(name);
}

/**
 * Whether a schema's minimum or maximum is a safe integer. If both are, the client always reads the values as
 * `number`, never as `bigint`.
 */
function isSafe(bound: Value | undefined): boolean {
  return typeof bound === 'number' && Math.abs(bound) <= Number.MAX_SAFE_INTEGER;
}

function literal(value: Value): string {
  const isPlain = value === null || ['string', 'number', 'boolean'].includes(typeof value);
  return isPlain ? JSON.stringify(value) : 'unknown';
}

function union(types: readonly string[]): string {
  return types.includes('unknown') ? 'unknown' : [...new Set(types)].join(' | ');
}

function grouped(type: string): string {
  return /^[^{]* [|&] /.test(type) ? `(${type})` : type;
}
