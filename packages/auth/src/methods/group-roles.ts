// The setting `oidc.groups`, which maps the groups of an issuer to roles.
import { allNamespaces, roles as builtIn, type Grant } from '@themisdb/database';
import { isName, themisError } from '@themisdb/protocol';

export interface GroupRule {
  readonly group: string;
  readonly role: string;
  /** Undefined for a role of SQL, of which the user becomes a member. */
  readonly namespace: string | undefined;
}

/** Parses `group=role@namespace` or `group=sql_role`. A group can contain `=`, as those of LDAP do. @throws CONFIG_INVALID */
export function parseGroupRule(text: string): GroupRule {
  const [, group, role, namespace] = /^(.+)=([^=@\s]+)(?:@([^=@\s]+))?$/.exec(text) ?? [];
  const isValid =
    namespace === undefined
      ? !Object.hasOwn(builtIn, role ?? '')
      : namespace === allNamespaces || isName(namespace);
  if (group !== undefined && role !== undefined && isValid) return { group, role, namespace };
  throw themisError('CONFIG_INVALID', {
    message: `oidc.groups: ${JSON.stringify(text)} must be group=role@namespace, such as nurses=editor@nord or dba=admin@*, or group=role for a role of SQL`,
  });
}

/** Returns what the rules give to the members of some groups, in an order that does not depend on the groups. */
export function rolesOfGroups(
  rules: readonly GroupRule[],
  groups: readonly string[],
): { readonly grants: Grant[]; readonly memberOf: string[] } {
  const matching = rules.filter(({ group }) => groups.includes(group));
  const namespacesOf = new Map<string, Set<string>>();
  const memberOf = new Set<string>();
  for (const { role, namespace } of matching)
    if (namespace === undefined) memberOf.add(role);
    else namespacesOf.set(role, (namespacesOf.get(role) ?? new Set<string>()).add(namespace));
  return {
    grants: Array.from(namespacesOf, ([role, namespaces]) => ({
      role,
      namespaces: [...namespaces],
    })),
    memberOf: [...memberOf],
  };
}
