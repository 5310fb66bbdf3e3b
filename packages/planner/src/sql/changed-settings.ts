// Binds the statements that change a setting while they run. See plan/settings.ts.
import { hasPart } from '@themisdb/expression';
import { types, type Routine, type SqlType } from '@themisdb/sql';
import type { Pipeline, PlanNode } from '../plan/node.ts';
import { isSettingCall, isUnderPolicies, settingFunctions } from '../plan/settings.ts';
import { expressionsOf, nestedOf } from '../plan/variables.ts';
import type { BindContext } from './context.ts';
import { usesFormats } from './expressions/coerce.ts';
import { callsRoutine, routinesFor } from './routines/routine-overloads.ts';
import { namesOf, nodeAs, walk } from './tree.ts';

/** What a statement takes from its session only once, when it starts. */
export type FixedSetting = 'time zone' | 'output formats' | 'text search settings' | 'role';

/**
 * Whether a list of expressions may change a setting, or other state of the session that one of its stored functions could
 * read, such as `currval`. It is then evaluated from left to right, as in PostgreSQL.
 */
export function namesSettingCall(list: unknown, { schema }: BindContext): boolean {
  let [found, hasEffect] = [false as boolean, false as boolean];
  walk(list, (node) => {
    const call = nodeAs(node, 'FuncCall');
    hasEffect ||= call !== undefined && schema.orderedFunctions.has(namesOf(call.funcname).at(-1)!);
    found ||=
      call !== undefined &&
      (settingFunctions.includes(namesOf(call.funcname).at(-1)!) ||
        routinesFor(call, schema).some(({ sql }) => sql!.routine!.volatility === 'volatile'));
    return !found;
  });
  return found || (hasEffect && callsRoutine(list, schema));
}

/** Returns those that a statement still needs after a call that may change them, or undefined if there are none. */
export function fixedSettingsOf(
  root: Pipeline,
  context: BindContext,
): readonly FixedSetting[] | undefined {
  if (
    context.routines.size === 0 &&
    !settingFunctions.some((name) => context.sessionCalls.has(name))
  )
    return undefined;
  const nodes = inOrderOfExecution(root);
  const first = nodes.findIndex(isSettingCall);
  if (first < 0) return undefined;
  const later = nodes.slice(first + 1);
  const calls = (test: (routine: Routine, isStable: boolean) => boolean): boolean =>
    later
      .flatMap(expressionsOf)
      .some((each) =>
        hasPart(
          each,
          (part) => part.type === 'Call' && test(part.routine, part.volatility === 'stable'),
        ),
      );
  const fixed: FixedSetting[] = [];
  if (calls((routine, isStable) => isStable && mayUseTimeZone(routine))) fixed.push('time zone');
  if (calls(usesFormats)) fixed.push('output formats');
  if (context.hasBoundSettings) fixed.push('text search settings');
  if (later.some(isUnderPolicies)) fixed.push('role');
  return fixed.length > 0 ? fixed : undefined;
}

/** `now()` has the same result in all time zones, and so has `concat` of texts and numbers. */
function mayUseTimeZone({ parameterTypes, resultType }: Routine): boolean {
  return parameterTypes.length > 0 && ![...parameterTypes, resultType].every(isTimeless);
}

function isTimeless(type: SqlType): boolean {
  return 'BNSX'.includes(type.category) || [types.json, types.jsonb, types.uuid].includes(type);
}

function inOrderOfExecution(pipeline: Pipeline): readonly PlanNode[] {
  return pipeline.flatMap((node) => [...nestedOf(node).flatMap(inOrderOfExecution), node]);
}
