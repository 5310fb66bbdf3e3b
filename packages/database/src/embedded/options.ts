import { themisError } from '@themisdb/protocol';

/**
 * Refuses the options that a call would ignore. With a `role`, for example, it would run with every permission. So would
 * one whose `role` is undefined by mistake.
 *
 * @param supported Its type makes the compiler keep the list complete.
 * @throws INVALID_FIELD
 */
export function mustSupport<Options extends object>(
  options: Options | undefined,
  supported: NoInfer<Record<keyof Options, true>>,
): void {
  if (!options) return;
  for (const [name, value] of Object.entries(options)) {
    const isSupported = Object.hasOwn(supported, name);
    if (name === 'role' && isSupported && value === undefined)
      throw themisError('INVALID_FIELD', {
        message:
          'the option "role" is undefined; give the name of a role, or omit the option to act as the superuser',
      });
    if (isSupported || (value === undefined && name !== 'role')) continue;
    const remedy =
      name === 'role'
        ? 'run SET ROLE in a transaction, or connect with pgConfig(role)'
        : `it takes ${Object.keys(supported).join(', ') || 'none'}`;
    throw themisError('INVALID_FIELD', { message: `this call has no option "${name}"; ${remedy}` });
  }
}
