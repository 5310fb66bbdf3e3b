import { mustHaveColumn, ttlIndex } from '@themisdb/models';
import { doubleDigits, isWideDecimal, themisError } from '@themisdb/protocol';
import { checkRowExpression, wholeDocument, shownField } from '@themisdb/planner';
import {
  shownNameOf,
  encryptionOf,
  parseAttributePath,
  type CollectionInfo,
  type CollectionSpec,
  type IndexSpec,
} from '@themisdb/catalog';
import { isPersistent } from '@themisdb/storage';

/** Validates the computed defaults and generated columns of a declaration. @throws INVALID_FIELD, UNKNOWN_COLUMN */
export function checkColumnExpressions(spec: CollectionSpec): void {
  for (const { name, defaultExpression, generated } of spec.columns ?? []) {
    const invalid = (why: string): Error =>
      themisError('INVALID_FIELD', { message: `column ${name}: ${why}` });
    const [read] =
      defaultExpression === undefined ? [] : checkRowExpression(defaultExpression, 'default');
    if (read !== undefined)
      throw invalid(
        `a default cannot read ${read}; use "generated" to compute it from other columns`,
      );
    if (generated === undefined) continue;
    for (const source of checkRowExpression(generated, 'generated column')) {
      mustHaveColumn(spec, source);
      const column = spec.columns!.find((each) => each.name === source);
      if (column === undefined || column.generated !== undefined)
        throw invalid(`it cannot be generated from ${source}, only from columns that are written`);
      if (encryptionOf(spec, source) !== undefined && encryptionOf(spec, name) === undefined)
        throw invalid(`it would reveal the encrypted column ${source}; encrypt it too`);
    }
  }
}

/** Returns the top-level attributes that a field of an index reads. @throws INVALID_INDEX */
export function attributesOfField(field: string): readonly string[] {
  const { steps, expression } = parseAttributePath(field);
  return expression === undefined ? [steps[0]!] : checkRowExpression(expression, 'index');
}

/** Validates the fields of a new index against its collection. @throws INVALID_INDEX, UNKNOWN_COLUMN */
export function checkIndexFields(collection: CollectionInfo, spec: IndexSpec): void {
  const why = whyIneffective(collection, spec);
  if (why !== undefined) throw themisError('INVALID_INDEX', { message: why });
  for (const field of [...spec.fields, ...(spec.storedValues ?? [])]) {
    const attributes = attributesOfField(field);
    if (collection.encryption !== undefined && attributes.includes(wholeDocument))
      throw themisError('INVALID_INDEX', {
        message: `${shownNameOf(collection)} has encrypted attributes, so its whole documents cannot be indexed; index single attributes`,
      });
    for (const name of attributes) mustHaveColumn(collection, name);
    if (parseAttributePath(field).expression === undefined) continue;
    const invalid = (why: string): Error =>
      themisError('INVALID_INDEX', {
        message: `the expression ${shownField(field, collection)} cannot be indexed: ${why}`,
      });
    if (!isPersistent(spec)) throw invalid('only persistent indexes accept expressions');
    if (attributes.length === 0) throw invalid('it reads no attribute');
    for (const name of attributes) {
      if (/^_(id|rev|urn)$/.test(name)) throw invalid(`${name} is not stored; _key is`);
      if (encryptionOf(collection, name) !== undefined) throw invalid(`${name} is encrypted`);
    }
  }
}

const typesWithoutTime: ReadonlySet<string> = new Set(['bool', 'uuid', 'bytes', 'array', 'object']);

/** Explains why an index would have no effect on this collection. Returns undefined if it would have one. */
function whyIneffective(
  { name, model, columns }: CollectionInfo,
  { type, fields, global }: IndexSpec,
): string | undefined {
  if (model === 'timeseries' && global === true)
    return `"${name}" is a time series collection, whose indexes cannot be global; leave out "global"`;
  if (type !== ttlIndex.type) return undefined;
  if (model === 'timeseries')
    return `"${name}" is a time series collection; set its "retention" instead of creating a TTL index`;
  const column = columns?.find((each) => each.name === fields[0]);
  if (column !== undefined && isWideDecimal(column))
    return `column ${column.name} stores its decimals as strings, so no row would ever expire; index a timestamp, a date or a number of at most ${doubleDigits} digits`;
  if (column === undefined || !typesWithoutTime.has(column.type)) return undefined;
  return `column ${column.name} has the type ${column.type}, so no row would ever expire; index a timestamp, a date or a number`;
}
