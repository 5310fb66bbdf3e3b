import { suggest } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Validates the value of the named option. Throws INVALID_FIELD if it is invalid. */
export type Check = (value: unknown, name: string) => void;

export function must(wanted: string, suits: (value: unknown) => boolean): Check {
  return (value, name) => {
    if (suits(value)) return;
    const subject = name === '' ? 'the options' : `the option ${name}`;
    // Strings are not echoed, because a misplaced option may contain a secret.
    const given =
      typeof value === 'number' || value === null
        ? String(value)
        : `this ${(value as object).constructor?.name ?? 'object'}`;
    throw themisError('INVALID_FIELD', { message: `${subject} must be ${wanted}, not ${given}` });
  };
}

export function ofType(...types: readonly string[]): Check {
  return must(
    `of type ${types.join(' or ')}`,
    (value) => value !== null && types.includes(typeof value),
  );
}

export function oneOf(...allowed: readonly string[]): Check {
  return must(`one of ${allowed.join(', ')}`, (value) => allowed.includes(value as string));
}

export function atLeast(min: number): Check {
  return must(`a number of at least ${min}`, (value) => typeof value === 'number' && value >= min);
}

/** Rejects arrays, URLs and Maps, whose contents would be silently ignored. */
export const plainObject: Check = must(
  'a plain object',
  (value) => Object.prototype.toString.call(value) === '[object Object]',
);

/** Validates an object and rejects unknown properties. Undefined properties count as absent. */
export function members<Options>(checks: Readonly<Record<keyof Options, Check>>): Check {
  const known = Object.keys(checks);
  return (value, name) => {
    plainObject(value, name);
    const prefix = name === '' ? '' : `${name}.`;
    for (const [member, each] of Object.entries(value as object)) {
      if (!known.includes(member)) {
        const near = suggest(member, known);
        const hint =
          near === undefined ? `there are: ${known.join(', ')}` : `did you mean ${prefix}${near}?`;
        throw themisError('INVALID_FIELD', {
          message: `the client has no option ${prefix}${member}; ${hint}`,
        });
      }
      if (each !== undefined) checks[member as keyof Options](each, prefix + member);
    }
  };
}

/** The embedded `live()` takes a role. Ignoring that option here would return rows that the role's policies hide. */
export function mustHaveNoRole(options: object | undefined): void {
  if ((options as { role?: unknown } | undefined)?.role === undefined) return;
  throw themisError('INVALID_FIELD', {
    message:
      'the client has no option role; log in as that role with auth, or run SET ROLE in a transaction',
  });
}
