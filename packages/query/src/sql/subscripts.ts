/** Reads and assigns the parts of arrays and jsonb values: `a[1]`, `a[2:3]` and `j['key']`. */
import { arrayTypeOf, sqlError, types, unsupported, type pg, type SqlType } from '@themisdb/sql';
import { callFunction } from './bind-call.ts';
import { mustBe, tryCoerce } from './coerce.ts';
import { bind, type Site } from './context.ts';
import { applyOperator } from './operators.ts';
import { nodesAs } from './tree.ts';
import { constant, typedForm, type Typed } from './typed.ts';

function elementTypeOf({ type, location }: Typed): SqlType {
  if (type.element !== undefined) return type.element;
  throw sqlError(
    '42804',
    `cannot subscript type ${type.displayName} because it does not support subscripting`,
    { location },
  );
}

function bindIndex(node: pg.Node, site: Site): Typed {
  const index = bind(node, site);
  return (
    tryCoerce(index, types.int4, 'assignment', site.context) ??
    mustBe(types.int4, index, 'array subscript', site.context)
  );
}

/** Binds a subscript of jsonb, and converts it to text. */
function bindStep(
  { is_slice, uidx }: pg.A_Indices,
  site: Site,
): { text: Typed; isInteger: boolean } {
  if (is_slice === true) throw sqlError('42804', 'jsonb subscript does not support slices');
  const step = bind(uidx!, site);
  const { type, location } = step;
  const isInteger = type === types.int4 || type === types.int2;
  const text = tryCoerce(step, types.text, isInteger ? 'explicit' : 'implicit', site.context);
  if (text !== undefined) return { text, isInteger };
  throw sqlError('42804', `subscript type ${type.displayName} is not supported`, { location });
}

export function bindSubscript(value: Typed, indices: pg.A_Indices, site: Site): Typed {
  const { type, typmod } = value;
  if (type === types.jsonb) {
    const { text } = bindStep(indices, site);
    // A key that cannot be a position reads an attribute, for which there can be an index.
    return typeof text.constant === 'string' && Number.isNaN(Number(text.constant))
      ? applyOperator('->', value, text, site.context)
      : callFunction('jsonb_extract_path', [value, text], site);
  }
  const { is_slice, lidx, uidx } = indices;
  // A name is an array of characters that counts from 0.
  if (type === types.name && is_slice !== true) {
    const one = constant(1, types.int4);
    const position = applyOperator('+', bindIndex(uidx!, site), one, site.context);
    const text = callFunction('substr', [value, position, one], site);
    return tryCoerce(text, types.char, 'explicit', site.context)!;
  }
  const element = elementTypeOf(value);
  const bound = (node: pg.Node | undefined, otherwise: number): Typed =>
    node === undefined ? constant(otherwise, types.int4) : bindIndex(node, site);
  // The vectors of the system tables count from 0.
  const first = constant(element.array === type ? 1 : 0, types.int4);
  if (is_slice !== true)
    return typedForm('subscript', element, [value, first, bound(uidx, 0)], { typmod });
  return typedForm('slice', arrayTypeOf(element), [
    value,
    first,
    bound(lidx, 0),
    bound(uidx, 2 ** 31 - 1),
  ]);
}

/** Returns `whole` with one part replaced, for `SET a[i] = part`. `fit` converts the part to a type. */
export function withPart(
  whole: Typed,
  indirection: readonly pg.Node[],
  fit: (type: SqlType) => Typed,
  site: Site,
): Typed {
  if (indirection.some((step) => !('A_Indices' in step)))
    throw sqlError('42804', `cannot assign to a field of type ${whole.type.displayName}`);
  const subscripts = nodesAs(indirection, 'A_Indices');
  if (whole.type === types.jsonb) {
    const steps = subscripts.map((each) => bindStep(each, site));
    const isIndexed = constant(steps[0]!.isInteger, types.bool);
    return callFunction(
      'jsonb_set_element',
      [whole, fit(types.jsonb), isIndexed, ...steps.map(({ text }) => text)],
      site,
    );
  }
  const element = elementTypeOf(whole);
  if (subscripts.length > 1) throw unsupported('an array of several dimensions', 'Use jsonb.');
  const { is_slice, uidx } = subscripts[0]!;
  if (is_slice === true)
    throw unsupported('assigning to a slice of an array', 'Concatenate the parts with ||.');
  return callFunction('array_set_element', [whole, bindIndex(uidx!, site), fit(element)], site);
}
