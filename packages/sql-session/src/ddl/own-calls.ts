import { shownNameOf } from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import {
  administrativeNames,
  callersIn,
  mayCall,
} from '../system-catalog/functions/administrative.ts';
import type { Ddl } from './ddl-context.ts';

/** Runs a schema change under rule 3 of `administrative.ts`. @throws 42501 */
export async function withOwnCallsOnly<Result>(
  { session, scope: { roles }, statement }: Ddl,
  change: () => Promise<Result>,
): Promise<Result> {
  const earlier = session.schema.catalog();
  const result = await change();
  if (!mayCall(statement.text, administrativeNames)) return result;
  for (const { before, after } of session.schema.catalog().changesSince(earlier)) {
    if (after?.namespace !== session.namespace) continue;
    const known = callersIn(before, administrativeNames);
    const added = callersIn(after, administrativeNames);
    if (added.length <= known.length && added.every((text) => known.includes(text))) continue;
    if (roles.privileges.hasSuperuserRole(roles.current)) roles.mustRunTrustedCode();
    else if (!roles.isOwnerOf(after))
      throw sqlError(
        '42501',
        `must be owner of "${shownNameOf(after)}" to make it call an administrative function`,
      );
  }
  return result;
}
