import type { UseQueryResult } from '@tanstack/react-query';
import { useResponse } from '../../server/api.ts';
import type { Grant } from '../../server/session.ts';

export interface User {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly can_log_in?: boolean;
  readonly member_of?: readonly string[];
  readonly created: string;
}

export interface ApiKey {
  readonly id: string;
  readonly user: string;
  readonly label?: string;
  readonly grants?: readonly Grant[];
  readonly expires?: string;
}

export interface Role {
  readonly name: string;
  readonly summary?: string;
  readonly permissions: readonly string[];
  readonly is_built_in: boolean;
}

export interface WithUsers {
  readonly users: readonly User[];
}

export function useRoles(): UseQueryResult<{ readonly roles: readonly Role[] }> {
  return useResponse('/api/admin/roles', { isQuiet: true });
}

/** Returns all permissions that the server defines, taken from the `admin` role. */
export function usePermissionNames(): readonly string[] {
  return [...new Set(useRoles().data?.roles.flatMap(({ permissions }) => permissions))];
}

export function userPath(name: string): string {
  return `/api/admin/users/${encodeURIComponent(name)}`;
}
