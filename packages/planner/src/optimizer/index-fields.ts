// The fields of indexes that were compiled from SQL.

import { type CollectionInfo, isCompiled } from '@themisdb/catalog';
import {
  form,
  noSpan,
  immutableCall,
  valueToExpression,
  attributeWithText,
} from '@themisdb/expression';
import { resolveOperator, types } from '@themisdb/sql';
import { attribute, reference } from '../plan/build.ts';
import { encodeRowExpression, readRowExpression } from '../plan/row-expression.ts';
import { asAccess } from '../plan/attribute-access.ts';
import { ginKeysOfField } from './paths/gin.ts';
import { sqlTextOfField } from './sql/sql-text.ts';

/** The field of an index on the text of an attribute. It is the expression to which the binder translates `->>`. */
export function textField([first, ...steps]: readonly string[]): string {
  const span = noSpan;
  const name = steps.at(-1) ?? first!;
  const value = attribute(reference(first!, span), steps);
  return encodeRowExpression(
    immutableCall(resolveOperator('->>', types.jsonb, types.text), [
      {
        type: 'Object',
        span,
        properties: [{ type: 'NamedProperty', span, name, value, shorthand: false }],
      },
      valueToExpression(name, span),
    ]),
  );
}

/** Reverses `textField`, and returns any other field unchanged. */
export function pathOfTextField(field: string): string {
  const value = isCompiled(field) ? attributeWithText(readRowExpression(field)) : undefined;
  const access = value && asAccess(value);
  const path = access && [access.variable, ...access.steps];
  return path !== undefined && textField(path) === field ? path.join('.') : field;
}

/** Returns a field with the same values that matches no expression of a query. See `SqlIndex.claimFields`. */
export function claimField(field: string): string {
  return encodeRowExpression(form('first', [readRowExpression(field)]));
}

/** A field as users see it: an attribute path, or an expression in the language in which it was declared. */
export function shownField(field: string, collection: CollectionInfo): string {
  if (!isCompiled(field)) return field;
  const keys = ginKeysOfField(field, collection);
  return keys.length > 0
    ? keys.map(({ text }) => text).join(', ')
    : sqlTextOfField(field, collection);
}
