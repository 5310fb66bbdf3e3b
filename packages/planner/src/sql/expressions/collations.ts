// Collations (manual, section 24.2). They change only the order of texts, so equality and its indexes ignore them.
import {
  asciiPatternMark,
  collationLocale,
  hasOnlyAsciiLetters,
  isCollatable,
  resolveFunction,
  resolveOperator,
  sqlError,
  types,
  isBuiltInCollation,
  qualifiedName,
  unsupported,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import {
  type CollationRef,
  byCollationName,
  isTemporary,
  sqlSchemaOf,
  collationDefinedBy,
  type SqlName,
  entryOfCollation,
  builtInCollation,
  isSameCollation,
} from '@themisdb/catalog';
import { form, commonCollation, constant, literal, typed, type Typed } from './typed.ts';
import { coerce, invoke } from './coerce.ts';
import type { BindContext, SqlSchema } from '../context.ts';
import { namesOf } from '../tree.ts';
import { schemasFor } from '../collection-table.ts';

export type CollationNames = Pick<
  SqlSchema,
  'catalog' | 'namespace' | 'searchPath' | 'temporarySchema'
>;

/** Looks up a name, which may be qualified. The built-in collations are in `pg_catalog`, and so come first. */
export function findCollation(
  parts: readonly string[],
  names: CollationNames,
): CollationRef | undefined {
  const [name = '', schema] = parts.toReversed();
  if ((schema ?? 'pg_catalog') === 'pg_catalog' && isBuiltInCollation(name)) return name;
  const { catalog, namespace } = names;
  const entries = (catalog.reader?.whole ?? catalog).lookup(namespace, byCollationName, name);
  const [entry] = schemasFor(schema, names)
    .filter((each) => schema !== undefined || !isTemporary(each))
    .flatMap((each) => entries.filter((own) => sqlSchemaOf(own) === each));
  return entry && collationDefinedBy(entry);
}

/** @throws 42704 */
export function mustCollation(
  parts: readonly string[],
  names: CollationNames,
  location?: number,
): CollationRef {
  const found = findCollation(parts, names);
  if (found !== undefined) return found;
  throw sqlError('42704', `collation "${parts.join('.')}" for encoding "UTF8" does not exist`, {
    location,
    hint: 'Use "C", or a language tag with the suffix -x-icu, such as "de-DE-x-icu".',
  });
}

export function nameOfCollation(
  collation: CollationRef,
  { catalog, namespace }: CollationNames,
): SqlName {
  const entry = entryOfCollation(collation, catalog, namespace);
  return entry === undefined
    ? { schema: 'pg_catalog', name: builtInCollation(collation) }
    : { schema: sqlSchemaOf(entry), name: entry.sql!.collation!.name };
}

/** The name as written in SQL, with its schema unless the search path finds it. */
export function shownCollation(collation: CollationRef, names: CollationNames): string {
  const { schema, name } = nameOfCollation(collation, names);
  const isVisible =
    schema === 'pg_catalog' || isSameCollation(findCollation([name], names), collation);
  return qualifiedName(name, isVisible ? undefined : schema);
}

/** Returns the collation that COLLATE gives for a type, or undefined for the default. @throws 42704, 42804 */
export function collationFor(
  { collname, location }: pg.CollateClause,
  type: SqlType,
  names: CollationNames,
): CollationRef | undefined {
  if (!isCollatable(type) && type !== types.unknown)
    throw sqlError('42804', `collations are not supported by type ${type.displayName}`, {
      location,
    });
  const collation = mustCollation(namesOf(collname), names, location);
  return collation === 'default' ? undefined : collation;
}

/** The locale in whose order these values are compared, if any. @throws 42P21, 42P22 */
export function localeOf(values: readonly Typed[]): string | undefined {
  const collation = commonCollation(values);
  if (collation?.name === '')
    throw sqlError('42P22', 'could not determine which collation to use for string comparison', {
      hint: 'Use the COLLATE clause to set the collation explicitly.',
    });
  return collation && collationLocale(builtInCollation(collation.name));
}

/** Converts the sort key of a text, or of an array of texts, to that under a locale. */
export function collatedKey(key: Typed, locale: string | undefined): Typed {
  return locale === undefined
    ? key
    : typed(form('collated', [key.expression, literal(locale)]), key.type, [key], {
        isNullable: key.isNullable,
      });
}

/** Binds a call whose result depends on the collation of its argument. Returns undefined for any other. */
export function bindCollatedCall(
  name: string,
  operands: readonly Typed[],
  context: BindContext,
): Typed | undefined {
  if (name === 'array_sort' && localeOf(operands) !== undefined)
    throw unsupported(
      'array_sort() under a collation',
      'Use ARRAY(SELECT e FROM unnest(…) e ORDER BY e).',
    );
  if (operands.length !== 1) return undefined;
  const { type } = operands[0]!;
  const collation = commonCollation(operands);
  if (name === 'pg_collation_for') {
    if (!isCollatable(type) && type !== types.unknown)
      throw sqlError('42804', `collations are not supported by type ${type.displayName}`);
    return constant(
      type === types.unknown || collation?.name === ''
        ? null
        : shownCollation(collation?.name ?? 'default', context.schema),
      types.text,
    );
  }
  if (!['lower', 'upper', 'initcap'].includes(name)) return undefined;
  const builtIn = builtInCollation(collation?.name ?? 'default');
  if (localeOf(operands) === undefined && !hasOnlyAsciiLetters(builtIn)) return undefined;
  return invoke(
    resolveFunction(`${name}:collated`, [types.text, types.name]),
    [coerce(operands[0]!, types.text, context), { ...constant(builtIn, types.name), collation }],
    context,
  );
}

/** Returns the operands of a function or an operator, in which a regular expression carries its collation. */
export function withCollatedPattern(
  name: string,
  operands: readonly Typed[],
  context: BindContext,
): readonly Typed[] {
  const pattern = operands[1];
  if (pattern === undefined || pattern.type.category !== 'S') return operands;
  if (!/^(!?~\*?|regexp_\w+|substring)$/.test(name)) return operands;
  // In PostgreSQL, the form with SIMILAR has the default collation.
  if (name === 'substring' && operands.length === 3) return operands;
  const collation = builtInCollation(commonCollation(operands)?.name ?? 'default');
  if (!hasOnlyAsciiLetters(collation)) return operands;
  const marked = invoke(
    resolveOperator('||', types.text, types.text),
    [pattern, constant(asciiPatternMark, types.text)],
    context,
    { volatility: 'immutable' },
  );
  return operands.with(1, { ...marked, type: pattern.type });
}

/** If ILIKE has a collation with its own letter case, returns its operands in lower case. */
export function foldedOperands(
  operands: readonly Typed[],
  context: BindContext,
): Typed[] | undefined {
  const collation = commonCollation(operands);
  const folded = operands.map((operand) =>
    bindCollatedCall('lower', [{ ...operand, type: types.text, collation }], context),
  );
  return folded.every((each) => each !== undefined) ? folded : undefined;
}
