import { suggest } from '@themisdb/base';
import { roles, type Grant } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { RoleRecord } from './state/auth-records.ts';
import type { AuthChange } from './state/auth-store.ts';

/**
 * Creates or replaces a custom role. A change applies to everyone who holds the role.
 *
 * @throws INVALID_FIELD if the name is invalid or belongs to a built-in role.
 */
export function putRole(change: AuthChange, role: Omit<RoleRecord, 'type'>): Promise<void> {
  mustBeOwn(role.name);
  return change.put({ type: 'role', ...role });
}

/**
 * Removes a custom role. A role that is still granted cannot be removed, because its holders would
 * inherit any later role of the same name.
 *
 * @throws ROLE_IN_USE, ROLE_NOT_FOUND
 */
export function removeRole(change: AuthChange, name: string): Promise<void> {
  mustBeOwn(name);
  const record = change.roles().find((one) => one.name === name);
  if (record === undefined)
    throw themisError('ROLE_NOT_FOUND', { message: noSuchRole(change, name) });
  const holders = [...change.users(), ...change.tokens()]
    .filter(({ grants }) => grants?.some(({ role }) => role === name))
    .map((one) => (one.type === 'user' ? `user ${one.name}` : `${one.kind} ${one.id}`));
  if (holders.length === 0) return change.remove(record);
  throw themisError('ROLE_IN_USE', {
    message: `the role ${name} is in use; first revoke it from ${holders.slice(0, 10).join(', ')}`,
    details: { holders: holders.length },
  });
}

/** @throws INVALID_FIELD if a grant names a role that does not exist. */
export function mustKnowRoles(change: AuthChange, grants: readonly Grant[] = []): void {
  const n = grants.findIndex(({ role }) => !namesOf(change).includes(role));
  if (n === -1) return;
  const message = noSuchRole(change, grants[n]!.role);
  throw themisError('INVALID_FIELD', { message, details: { path: ['grants', n, 'role'] } });
}

function namesOf(change: AuthChange): readonly string[] {
  return [...Object.keys(roles), ...change.roles().map(({ name }) => name)];
}

function noSuchRole(change: AuthChange, name: string): string {
  const near = suggest(name, namesOf(change));
  const hint =
    near === undefined ? `there are ${namesOf(change).join(', ')}` : `did you mean ${near}?`;
  return `there is no role ${JSON.stringify(name)}; ${hint}`;
}

function mustBeOwn(name: string): void {
  const isName = /^[A-Za-z][\w-]{0,63}$/.test(name);
  if (isName && !Object.hasOwn(roles, name)) return;
  throw themisError('INVALID_FIELD', {
    message: isName
      ? `the role ${name} is built in and cannot be changed; create a role with another name`
      : `${JSON.stringify(name.slice(0, 100))} cannot name a role: use 1 to 64 letters, digits, _ or -, starting with a letter`,
  });
}
