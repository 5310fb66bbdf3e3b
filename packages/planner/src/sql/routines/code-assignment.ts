import { types } from '@themisdb/sql';
import { bind, type AssignmentTarget, type Site, shared } from '../context.ts';
import {
  arrayOf,
  constant,
  form,
  isNull,
  literal,
  typed,
  type Typed,
} from '../expressions/typed.ts';
import { fieldsOf } from '../scope.ts';
import { withPart } from '../expressions/subscripts.ts';
import { inDomain } from '../user-types.ts';
import type { ModifiedType } from '../tree.ts';
import { tryFit, tryCoerce } from '../expressions/coerce.ts';

/** The value of a variable of PL/pgSQL after an assignment. */
export function assignedInCode(given: Typed, target: AssignmentTarget, site: Site): Typed {
  const { part } = target;
  const whole = part
    ? withPart(
        { ...bind(part.whole, site), typmod: target.typmod },
        part.steps,
        (type, typmod = -1) => converted(given, { type, typmod }, site),
        site,
      )
    : given;
  return inDomain(converted(whole, target, site), target.domain, site);
}

/** PL/pgSQL converts through the text form if there is no assignment cast, and converts rows field by field. */
function converted(value: Typed, target: ModifiedType, site: Site): Typed {
  const { context } = site;
  const { fields } = target.type;
  if (fields !== undefined && value.type.fields !== undefined && value.type !== target.type) {
    const row = shared(value, site);
    const given = fieldsOf(row);
    const items = fields.map(({ type, typmod = -1 }, i) =>
      converted(given[i] ?? constant(null, type), { type, typmod }, site),
    );
    return typed(
      form('case', [
        isNull(row.expression),
        literal(null),
        arrayOf(items.map(({ expression }) => expression)),
      ]),
      target.type,
      items,
    );
  }
  return (
    tryFit(value, target, 'assignment', context) ??
    tryFit(tryCoerce(value, types.text, 'explicit', context)!, target, 'explicit', context)!
  );
}
