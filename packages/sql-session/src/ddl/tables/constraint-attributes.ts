import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { Deferrable } from '@themisdb/catalog';

export function deferrableOf({
  deferrable,
  initdeferred,
}: Pick<pg.Constraint, 'deferrable' | 'initdeferred'>): Deferrable | undefined {
  return initdeferred === true ? 'deferred' : deferrable === true ? 'immediate' : undefined;
}

const attributes: Readonly<
  Partial<Record<pg.ConstrType, readonly [string, 'deferrable' | 'initdeferred', boolean]>>
> = {
  CONSTR_ATTR_DEFERRABLE: ['DEFERRABLE', 'deferrable', true],
  CONSTR_ATTR_NOT_DEFERRABLE: ['NOT DEFERRABLE', 'deferrable', false],
  CONSTR_ATTR_DEFERRED: ['INITIALLY DEFERRED', 'initdeferred', true],
  CONSTR_ATTR_IMMEDIATE: ['INITIALLY IMMEDIATE', 'initdeferred', false],
};

/** In the definition of a column, the parser lists DEFERRABLE and INITIALLY like constraints. This attaches them to theirs. */
export function withAttributes(listed: readonly pg.Constraint[]): pg.Constraint[] {
  const constraints: pg.Constraint[] = [];
  for (const each of listed) {
    const attribute = attributes[each.contype!];
    if (attribute === undefined) {
      constraints.push({ ...each });
      continue;
    }
    const [words, property, value] = attribute;
    const last = constraints.at(-1);
    const { location } = each;
    if (
      last === undefined ||
      !/PRIMARY|UNIQUE|FOREIGN/.test(last.contype!) ||
      last[property] !== undefined
    )
      throw sqlError('42601', `misplaced ${words} clause`, { location });
    last[property] = value;
    if (last.initdeferred === true && last.deferrable === false)
      throw sqlError('42601', 'constraint declared INITIALLY DEFERRED must be DEFERRABLE', {
        location,
      });
  }
  return constraints;
}

/** The parser also knows the clauses of later versions of PostgreSQL. */
export function mustBeSupported({
  contype,
  is_enforced,
  without_overlaps,
  fk_with_period,
  pk_with_period,
  location,
}: pg.Constraint): void {
  if ((without_overlaps ?? fk_with_period ?? pk_with_period) === true)
    throw unsupported(
      'WITHOUT OVERLAPS or PERIOD',
      'Check the condition in a SERIALIZABLE transaction.',
      location,
    );
  if (/CHECK|FOREIGN|NOT_ENFORCED/.test(contype!) && is_enforced !== true)
    throw unsupported(
      'NOT ENFORCED',
      'Leave the constraint out, or add it as NOT VALID.',
      location,
    );
}
