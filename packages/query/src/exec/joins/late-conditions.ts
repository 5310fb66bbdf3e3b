// A correlated subquery tests its conditions only on the rows that match an outer row. A hash table is built from all rows,
// so a condition such as `value::int > 5` could fail for a row that the subquery never reads.
import { hasPart } from '@themisdb/expression';
import { variablesOf, type Expression, type Pipeline } from '@themisdb/planner';

/** With more matches for each outer row, testing them again and again would cost far more than the table saves. */
const matchesMax = 100;

/** Returns the body of a subquery. If its first table is hashed, the conditions that can fail are tested after the probe. */
export function withLateConditions(body: Pipeline): Pipeline {
  const at = body.findIndex(({ type }) => !['filter', 'let', 'subquery'].includes(type));
  const scan = body[at];
  if (scan?.type !== 'scan' || scan.access.type !== 'hash') return body;
  const { access, variable, filters, lookupRows = Infinity } = scan;
  const late = access.buildFilters.filter((condition) => canFailFor(variable, condition));
  if (late.length === 0 || lookupRows > matchesMax) return body;
  const buildFilters = access.buildFilters.filter((condition) => !late.includes(condition));
  return body.with(at, {
    ...scan,
    access: { ...access, buildFilters },
    filters: [...late, ...filters],
  });
}

function canFailFor(variable: string, condition: Expression): boolean {
  return hasPart(
    condition,
    (part) => part.type === 'Call' && part.routine.canFail && variablesOf(part).has(variable),
  );
}
