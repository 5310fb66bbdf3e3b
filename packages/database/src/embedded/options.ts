import { themisError } from '@themisdb/protocol';

/**
 * Refuses the options that a call would ignore. With a `role`, for example, it would run with every permission.
 *
 * @param supported Its type makes the compiler keep the list complete.
 * @throws INVALID_FIELD
 */
export function mustSupport<Options extends object>(
  options: Options | undefined,
  supported: NoInfer<Record<keyof Options, true>>,
): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || Object.hasOwn(supported, name)) continue;
    const remedy =
      name === 'role'
        ? 'run SET ROLE in a transaction, or connect with pgConfig(role)'
        : `it takes ${Object.keys(supported).join(', ') || 'none'}`;
    throw themisError('INVALID_FIELD', { message: `this call has no option "${name}"; ${remedy}` });
  }
}
