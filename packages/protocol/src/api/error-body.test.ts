import { describe, expect, test } from 'vitest';
import {
  atItem,
  errorFromBody,
  errorFromProblem,
  errorToBody,
  itemErrorToBody,
} from './error-body.ts';
import { themisError } from '../errors.ts';

test('an error comes back from its wire form as it was', () => {
  const error = themisError('UNIQUE_VIOLATION', {
    message: 'taken',
    details: { index: 'by_email' },
    position: { line: 1, column: 2, offset: 1 },
  });
  const read = errorFromBody(errorToBody(error));
  const { code, kind, retryable, message, details, position } = error;
  expect(read).toMatchObject({ code, kind, retryable, message, details, position });
});

test('a code this version does not know keeps its name and gets its kind from the status', () => {
  const error = { code: 'BRAND_NEW', message: 'm' };
  expect(errorFromBody(error, 409)).toMatchObject({ code: 'BRAND_NEW', kind: 'conflict' });
  const problem = { error, retryable: true, retry_after_ms: 5 };
  expect(errorFromProblem(problem, 503)).toMatchObject({
    kind: 'unavailable',
    retryable: true,
    retryAfterMs: 5,
  });
});

describe('the failure of one item among many', () => {
  test('does not hide a bug', () => {
    expect(() => itemErrorToBody(new Error('x'))).toThrow('x');
    expect(() => itemErrorToBody(themisError('STORE_FAILED', { message: 'y' }))).toThrow('y');
    expect(itemErrorToBody(themisError('KEY_EXISTS', { message: 'z' })).code).toBe('KEY_EXISTS');
  });

  test('names the item that failed an atomic batch', () => {
    const error = atItem(themisError('KEY_EXISTS', { message: 'z' }), 3);
    expect(error).toMatchObject({ message: 'item 3: z', details: { index: 3 } });
  });
});
