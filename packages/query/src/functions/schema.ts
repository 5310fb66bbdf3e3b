import { isObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { compileDocumentSchema, type ValidateDocument } from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import type { AqlFunction } from './contract.ts';
import { define2, wrongType } from './define.ts';

/** Caches compiled schemas, because a query validates many documents against the same one. */
const compiled = new WeakMap<ValueObject, ValidateDocument>();

function validatorOf(rule: ValueObject): ValidateDocument {
  let validate = compiled.get(rule);
  if (validate === undefined) compiled.set(rule, (validate = compileDocumentSchema(rule)));
  return validate;
}

function validate(document: Value, schema: Value, context: EvaluationContext): Value {
  if (!isObject(document)) return wrongType(context, 'SCHEMA_VALIDATE');
  if (schema === null) return objectFrom({ valid: true });
  const rule = isObject(schema) ? schema['rule'] : undefined;
  if (rule === undefined || !isObject(rule)) {
    return wrongType(context, 'SCHEMA_VALIDATE', 'a schema is an object with a rule, or null.');
  }
  context.work(valueBytes(document) >> 3);
  const found = validatorOf(rule)(document);
  if (found === undefined) return objectFrom({ valid: true });
  return objectFrom({ valid: false, errorMessage: `at ${found.pointer}: ${found.message}` });
}

export const schemaFunctions: readonly AqlFunction[] = [
  define2(
    'SCHEMA_VALIDATE(document, schema) → object',
    'Validates a document against a schema in the format of SCHEMA_GET(). Returns `valid` and `errorMessage`.',
    validate,
  ),
];
