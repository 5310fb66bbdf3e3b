import { holderOf, type PolicyQuery, type PolicyRunner } from '@themisdb/database';
import { statementParams, sqlTree } from '@themisdb/planner';
import { sqlError } from '@themisdb/sql';
import { bindingSchema, contextOf } from '../system-catalog/names/binding-schema.ts';
import { bindPolicy, policyPrefix } from '../system-catalog/names/policy-text.ts';
import { settingsKey, type StatementScope } from './statement.ts';

/** Implements `PolicyRunner` with the settings and functions of a session. */
export async function* runPolicy(
  scope: StatementScope,
  query: PolicyQuery,
): ReturnType<PolicyRunner> {
  if (scope.setting('row_security') === 'off')
    throw sqlError(
      '42501',
      `query would be affected by row-level security policy for table "${query.name}"`,
    );
  const batches = matchingRows(scope, query)[Symbol.asyncIterator]();
  try {
    for (;;) {
      // The query that reads the table goes on between these steps.
      const [before, showAgain] = [scope.unrepeatableCalls, scope.parameters.hideBrowserValues()];
      scope.runningPolicies++;
      const next = await batches.next().finally(() => {
        scope.runningPolicies--;
        showAgain();
      });
      if (scope.unrepeatableCalls !== before) query.onVolatile?.();
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await batches.return?.();
  }
}

async function* matchingRows(scope: StatementScope, query: PolicyQuery): ReturnType<PolicyRunner> {
  const { table, name, condition, rows, paths, asFilter, onPlan, transaction } = query;
  const { principal } = query.caller;
  const { database, caller, namespace } = scope.access;
  const signal = caller.cancellation;
  const running = { scope, parser: scope.engine.cache.parser, transaction, signal, principal };
  const context = contextOf(running);
  const values = rows === undefined ? [] : [rows];
  const text = policyPrefix(table, name) + condition;
  // In the body of an inlined function, "$user" is its owner.
  const settings = settingsKey(context) + JSON.stringify(scope.parameters.common.searchPath);
  const run = await database.queries.start({
    text,
    params: statementParams(values, context),
    sql: {
      variant: `${settings} policy ${table.id} ${table.schemaVersion} ${values.length} ${asFilter ?? JSON.stringify(paths)}`,
      kept: {},

      bind: (catalog, joinsSubqueries) => {
        // The binder is given the table, so only this read makes the plan depend on it.
        catalog.byId(table.id);
        const tree = sqlTree.markStored(context.catalog.parse(text));
        return bindPolicy(table, tree, bindingSchema(running, catalog, context), {
          values,
          paths,
          asFilter,
          joinsSubqueries,
        });
      },

      context,
      isPolicy: true,
    },
    namespace,
    holder: holderOf(principal),
    heapConsumer: scope,
    transaction,
    signal,
  });
  try {
    if (onPlan?.(run) !== false) yield* run.columns!();
  } finally {
    await run.close();
  }
}
