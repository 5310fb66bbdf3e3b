import { isObject, objectFrom, type Value, type ValueObject, type Steps } from '@themisdb/base';
import { compileDocumentSchema, SchemaWork, type ValidateDocument } from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import type { AqlFunction } from './contract.ts';
import { defineSteps, wrongType } from './define.ts';

/** Caches compiled schemas, because a query validates many documents against the same one. */
const compiled = new WeakMap<ValueObject, Validator>();

interface Validator {
  readonly check: ValidateDocument;
  readonly work: SchemaWork;
}

/** The cost of one step of compiling or checking a schema, in units of `EvaluationContext.work`. */
const unitsPerStep = 4;

function* validatorOf(rule: ValueObject, context: EvaluationContext): Steps<Validator> {
  const known = compiled.get(rule);
  if (known !== undefined) return known;
  const work = new SchemaWork();
  const validator = { check: compileDocumentSchema(rule, work), work };
  compiled.set(rule, validator);
  context.charge(16 * work.steps);
  if (context.work(unitsPerStep * work.steps)) yield;
  return validator;
}

function* validate(
  [document = null, schema = null]: readonly Value[],
  context: EvaluationContext,
): Steps {
  if (!isObject(document)) return wrongType(context, 'SCHEMA_VALIDATE');
  if (schema === null) return objectFrom({ valid: true });
  const rule = isObject(schema) ? schema['rule'] : undefined;
  if (rule === undefined || !isObject(rule)) {
    return wrongType(context, 'SCHEMA_VALIDATE', 'a schema is an object with a rule, or null.');
  }
  const { check, work } = yield* validatorOf(rule, context);
  const found = check(document);
  if (context.work(unitsPerStep * work.steps + Object.keys(document).length)) yield;
  if (found === undefined) return objectFrom({ valid: true });
  return objectFrom({ valid: false, errorMessage: `at ${found.pointer}: ${found.message}` });
}

export const schemaFunctions: readonly AqlFunction[] = [
  defineSteps(
    'SCHEMA_VALIDATE(document, schema) → object',
    'Validates a document against a schema in the format of SCHEMA_GET(). Returns `valid` and `errorMessage`.',
    validate,
  ),
];
