// The functions that fill a row from JSON or an hstore. They apply the modifiers of its type, but know nothing of domains.
import { unsupported } from '@themisdb/sql';
import type { Site } from '../context.ts';
import { hasDomain, inDomain } from '../user-types.ts';
import { form, heldBy, isNull, literal, variable, type Typed } from './typed.ts';

export function populatesRow({ expression }: Typed): boolean {
  return (
    expression.type === 'Call' &&
    /^(#=|(jsonb?_)?populate_record(set)?)$/.test(expression.routine.signature.name)
  );
}

/** An anonymous row has lost the modifiers and domains to which PostgreSQL fits the new values. @throws 0A000 */
export function mustHaveRowType({ type }: Typed, location: number | undefined): void {
  if (type.composite === undefined)
    throw unsupported(
      'filling an anonymous row from JSON or an hstore',
      'Cast the row to a composite type, or declare the variable with %ROWTYPE instead of record.',
      location,
    );
}

/** Checks the domains of a row that has been filled. */
export function checkedRow(row: Typed, site: Site, location: number | undefined): Typed {
  mustHaveRowType(row, location);
  if (!hasDomain({ type: row.type, domain: row.declared })) return row;
  const { context, nodes, guard } = site;
  const checked = (held: Typed): Typed => unlessNull(held, inDomain(held, row.declared, site));
  if (nodes === undefined || guard !== undefined) return checked(row);
  // Every check reads the row, so it is filled only once where possible.
  const [target, value] = [context.variable(), row.expression];
  context
    .placeOfCall(target, value, nodes)
    .push({ type: 'let', id: context.id(), variable: target, value });
  return checked(heldBy(variable(target), row));
}

/** A row that is itself null, such as one that pads the shorter of two sets, is exempt from checks. */
export function unlessNull(row: Typed, checked: Typed): Typed {
  const expression = form('case', [isNull(row.expression), literal(null), checked.expression]);
  return { ...checked, expression };
}
