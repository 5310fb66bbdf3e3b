/** Reads and assigns the parts of arrays and jsonb values: `a[1]`, `a[2:3]` and `j['key']`. */
import {
  arrayTypeOf,
  omittedBound,
  sqlError,
  types,
  unsupported,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { callFunction } from './bind-call.ts';
import { mustBe, tryCoerce, tryFit } from './coerce.ts';
import { bind, shared, type Site } from '../context.ts';
import { applyOperator } from './operators.ts';
import { fieldsOf } from '../scope.ts';
import { namesOf, nodesAs, type ModifiedType } from '../tree.ts';
import { arrayOf, constant, typed, type Typed } from './typed.ts';

function notSubscriptable({ type, location }: Typed): Error {
  return sqlError(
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

function bindSubscript(value: Typed, indices: pg.A_Indices, site: Site): Typed {
  const { type } = value;
  if (type === types.jsonb) {
    const { text } = bindStep(indices, site);
    // A key that cannot be a position reads an attribute, for which there can be an index.
    return typeof text.constant === 'string' && Number.isNaN(Number(text.constant))
      ? applyOperator('->', value, text, site.context)
      : callFunction('jsonb_extract_path', [value, text], site);
  }
  const { is_slice, uidx } = indices;
  if (type === types.hstore && is_slice !== true)
    return applyOperator(
      '->',
      value,
      mustBe(types.text, bind(uidx!, site), 'hstore subscript', site.context),
      site.context,
    );
  if (type === types.point && is_slice !== true)
    return callFunction('point_subscript', [value, bindIndex(uidx!, site)], site);
  // A name is an array of characters that counts from 0.
  if (type === types.name && is_slice !== true) {
    const one = constant(1, types.int4);
    const position = applyOperator('+', bindIndex(uidx!, site), one, site.context);
    const text = callFunction('substr', [value, position, one], site);
    return tryCoerce(text, types.char, 'explicit', site.context)!;
  }
  throw notSubscriptable(value);
}

/** If any subscript is a slice, each becomes a pair of bounds, and a single number is the upper one. */
function bindBounds(
  subscripts: readonly pg.A_Indices[],
  site: Site,
): { isSlice: boolean; bounds: Typed[] } {
  const isSlice = subscripts.some(({ is_slice }) => is_slice === true);
  const bound = (node: pg.Node | undefined, otherwise: number): Typed =>
    node === undefined ? constant(otherwise, types.int4) : bindIndex(node, site);
  if (subscripts.length > 6)
    throw sqlError(
      '54000',
      `number of array dimensions (${subscripts.length}) exceeds the maximum allowed (6)`,
    );
  return {
    isSlice,
    bounds: subscripts.flatMap(({ lidx, uidx }) => [
      ...(isSlice ? [bound(lidx, -omittedBound)] : []),
      bound(uidx, omittedBound),
    ]),
  };
}

export function bindSubscripts(
  value: Typed,
  subscripts: readonly pg.A_Indices[],
  site: Site,
): Typed {
  const {
    type: { element },
    typmod,
  } = value;
  if (element === undefined)
    return subscripts.reduce((whole, each) => bindSubscript(whole, each, site), value);
  const { isSlice, bounds } = bindBounds(subscripts, site);
  return {
    ...callFunction(isSlice ? 'array_slice' : 'array_subscript', [value, ...bounds], site),
    type: isSlice ? arrayTypeOf(element) : element,
    typmod,
    declared:
      value.declared?.isArray === true
        ? { ...value.declared, isArray: isSlice || undefined }
        : undefined,
  };
}

/** Returns `whole` with one part replaced, for `SET a[i] = part`. `fit` converts the part to a type. */
export function withPart(
  whole: Typed,
  indirection: readonly pg.Node[],
  fit: (type: SqlType, typmod?: number) => Typed,
  site: Site,
): Typed {
  const fieldAt = indirection.findIndex((step) => !('A_Indices' in step));
  if (fieldAt === 0) return withField(whole, indirection, fit, site);
  if (fieldAt > 0) {
    const steps = indirection.slice(0, fieldAt);
    const item = bindSubscripts(whole, nodesAs(steps, 'A_Indices'), site);
    return withPart(
      whole,
      steps,
      () => withField(item, indirection.slice(fieldAt), fit, site),
      site,
    );
  }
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
  const { type } = whole;
  if (type === types.hstore && subscripts.length === 1 && subscripts[0]!.is_slice !== true)
    return callFunction(
      'hstore_set_element',
      [whole, bind(subscripts[0]!.uidx!, site), fit(types.text)],
      site,
    );
  if (type === types.point)
    throw unsupported('an assignment to a coordinate of a point', 'Assign point(x, y).');
  if (type.element === undefined) throw notSubscriptable(whole);
  const { isSlice, bounds } = bindBounds(subscripts, site);
  const changed = callFunction(
    isSlice ? 'array_set_slice' : 'array_set_element',
    [whole, fit(isSlice ? type : type.element, whole.typmod), ...bounds],
    site,
  );
  return { ...changed, typmod: whole.typmod };
}

function withField(
  row: Typed,
  [step, ...rest]: readonly pg.Node[],
  fit: (type: SqlType, typmod?: number) => Typed,
  site: Site,
): Typed {
  const [name] = namesOf([step!]);
  const { fields, displayName } = row.type;
  if (fields === undefined)
    throw sqlError('42804', `cannot assign to a field of type ${displayName}`);
  const at = fields.findIndex((field) => field.name === name);
  if (at < 0)
    throw sqlError(
      '42703',
      `cannot assign to field "${name}" because there is no such column in data type ${displayName}`,
    );
  const values = fieldsOf(shared(row, site));
  const old = values[at]!;
  values[at] = tryFit(
    rest.length === 0 ? fit(old.type, old.typmod) : withPart(old, rest, fit, site),
    old,
    'assignment',
    site.context,
  )!;
  return typed(arrayOf(values.map(({ expression }) => expression)), row.type, values);
}

export function typeOfPart(
  whole: ModifiedType,
  indirection: readonly pg.Node[],
  site: Site,
): ModifiedType {
  let found = whole;
  const fit = (type: SqlType, typmod = -1): Typed => {
    found = { type, typmod };
    return constant(null, type);
  };
  withPart({ ...constant(null, whole.type), typmod: whole.typmod }, indirection, fit, site);
  return found;
}
