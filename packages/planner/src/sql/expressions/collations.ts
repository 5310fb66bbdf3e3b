// Collations (manual, section 24.2). They change only the order of texts, so equality and its indexes ignore them.
import {
  collationLocale,
  hasOnlyAsciiLetters,
  isCollatable,
  quoteIdentifier,
  resolveFunction,
  sqlError,
  types,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { form, commonCollation, constant, literal, typed, type Typed } from './typed.ts';
import { coerce, invoke } from './coerce.ts';
import type { BindContext } from '../context.ts';
import { namesOf } from '../tree.ts';

/** Returns the name that COLLATE gives for a type, or undefined for the default. @throws 42704, 42804 */
export function collationFor(
  { collname, location }: pg.CollateClause,
  type: SqlType,
): string | undefined {
  const name = namesOf(collname).at(-1)!;
  if (!isCollatable(type) && type !== types.unknown)
    throw sqlError('42804', `collations are not supported by type ${type.displayName}`, {
      location,
    });
  collationLocale(name, location);
  return name === 'default' ? undefined : name;
}

/** The locale in whose order these values are compared, if any. @throws 42P21, 42P22 */
export function localeOf(values: readonly Typed[]): string | undefined {
  const collation = commonCollation(values);
  if (collation?.name === '')
    throw sqlError('42P22', 'could not determine which collation to use for string comparison', {
      hint: 'Use the COLLATE clause to set the collation explicitly.',
    });
  return collation && collationLocale(collation.name);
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
  if (operands.length !== 1) return undefined;
  const [{ type, collation }] = operands as [Typed];
  if (name === 'pg_collation_for') {
    if (!isCollatable(type) && type !== types.unknown)
      throw sqlError('42804', `collations are not supported by type ${type.displayName}`);
    return constant(
      type === types.unknown || collation?.name === ''
        ? null
        : quoteIdentifier(collation?.name ?? 'default'),
      types.text,
    );
  }
  if (name !== 'lower' && name !== 'upper') return undefined;
  if (localeOf(operands) === undefined && !hasOnlyAsciiLetters(collation?.name)) return undefined;
  return invoke(
    resolveFunction(`${name}:collated`, [types.text, types.name]),
    [coerce(operands[0]!, types.text, context), constant(collation!.name, types.name)],
    context,
  );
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
