import { suggest } from '@themisdb/base';
import { roles, type Grant } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { RoleRecord } from './access-records.ts';
import type { AccessChange } from './access-store.ts';

/** Creates a role, or changes it for all who have it. INVALID_FIELD for a built-in one. */
export function putRole(change: AccessChange, role: Omit<RoleRecord, 'type'>): Promise<void> {
  mustBeOwn(role.name);
  return change.put({ type: 'role', ...role });
}

/** A role that somebody has stays, or a later role of that name would become theirs. ROLE_IN_USE, ROLE_NOT_FOUND. */
export function removeRole(change: AccessChange, name: string): Promise<void> {
  mustBeOwn(name);
  const record = change.roles().find((one) => one.name === name);
  if (record === undefined)
    throw themisError('ROLE_NOT_FOUND', { message: noSuchRole(change, name) });
  const holders = [...change.users(), ...change.tokens()]
    .filter(({ grants }) => grants?.some(({ role }) => role === name))
    .map((one) => (one.type === 'user' ? `user ${one.name}` : `${one.kind} ${one.id}`));
  if (holders.length === 0) return change.remove(record);
  throw themisError('ROLE_IN_USE', {
    message: `the role ${name} is in use; first take it from ${holders.slice(0, 10).join(', ')}`,
    details: { holders: holders.length },
  });
}

/** INVALID_FIELD if a grant names a role that does not exist. */
export function mustKnowRoles(change: AccessChange, grants: readonly Grant[] = []): void {
  const n = grants.findIndex(({ role }) => !namesOf(change).includes(role));
  if (n === -1) return;
  const message = noSuchRole(change, grants[n]!.role);
  throw themisError('INVALID_FIELD', { message, details: { path: ['grants', n, 'role'] } });
}

function namesOf(change: AccessChange): readonly string[] {
  return [...Object.keys(roles), ...change.roles().map(({ name }) => name)];
}

function noSuchRole(change: AccessChange, name: string): string {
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
      ? `the role ${name} is built in and cannot be changed; make one with another name`
      : `${JSON.stringify(name.slice(0, 100))} cannot name a role: give 1 to 64 letters, digits, _ or -, a letter first`,
  });
}
