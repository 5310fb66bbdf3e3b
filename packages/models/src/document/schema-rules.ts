import { makeObject, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo, type SchemaSpec } from '@themisdb/catalog';
import type { Rule } from '@themisdb/storage';
import { compileSchema, type Violation } from './json-schema.ts';
import type { SchemaWork } from './schema-work.ts';

/**
 * The rules that validate documents against the collection's JSON Schema, at the level the schema sets.
 */
export function schemaRule(collection: CollectionInfo, schema: SchemaSpec): Rule {
  const validate = compileDocumentSchema(schema.rule);
  return {
    kind: 'json schema',
    prepare(document, { operation, before }) {
      if (shouldValidate(schema.level, operation, before, validate)) {
        const found = validate(document);
        if (found !== undefined) throw schemaViolation(collection, schema, found);
      }
      return document;
    },
  };
}

/** Returns the first violation, or undefined if the document is valid. */
export type ValidateDocument = (document: ValueObject) => Violation | undefined;

/** Compiles a JSON Schema for documents, which ignores their system attributes. @throws INVALID_SCHEMA */
export function compileDocumentSchema(rule: Value, work?: SchemaWork): ValidateDocument {
  const validate = compileSchema(rule, work);
  return (document) => validate(withoutSystem(document), '');
}

/**
 * Whether a write is validated at `level`. The levels are ArangoDB's ("Schema validation" in its
 * manual).
 */
function shouldValidate(
  level: SchemaSpec['level'],
  operation: 'insert' | 'replace' | 'update',
  before: ValueObject | undefined,
  validate: ValidateDocument,
): boolean {
  if (level === 'none') return false;
  if (level === 'strict' || operation === 'insert' || before === undefined) return true;
  return level === 'moderate' && validate(before) === undefined;
}

const systemAttributes: ReadonlySet<string> = new Set([
  '_key',
  '_id',
  '_rev',
  '_urn',
  '_from',
  '_to',
]);

function withoutSystem(document: ValueObject): ValueObject {
  const out = makeObject();
  for (const name of Object.keys(document)) {
    if (!systemAttributes.has(name)) out[name] = document[name]!;
  }
  return out;
}

function schemaViolation(collection: CollectionInfo, schema: SchemaSpec, found: Violation): Error {
  const own = schema.message === undefined ? '' : `${schema.message}: `;
  return themisError('SCHEMA_VIOLATION', {
    message: `${own}document for collection ${shownNameOf(collection)} at ${found.pointer}: ${found.message}`,
    details: { collection: collection.name, pointer: found.pointer, keyword: found.keyword },
  });
}
