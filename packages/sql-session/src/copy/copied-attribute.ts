import type { Value } from '@themisdb/base';
import { sqlError, types, type SqlType } from '@themisdb/sql';

const likeJson = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?|true|false)$/;

/** COPY writes 36 and "36" alike, and comparisons with numbers would miss the string. */
function mustBeText(value: Value): Value {
  if (!likeJson.test(value as string)) return value;
  throw sqlError('42P18', 'could not determine whether the value of an attribute is a string', {
    hint: 'Declare its type with ALTER TABLE … ADD COLUMN, or copy whole documents into the column "doc".',
  });
}

/** The type in which COPY reads an attribute that no column declares. */
export const copiedAttribute: SqlType = {
  ...types.text,
  input: (...args) => mustBeText(types.text.input(...args)),
  receive: (...args) => mustBeText(types.text.receive(...args)),
};
