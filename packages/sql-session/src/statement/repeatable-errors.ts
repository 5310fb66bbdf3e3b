// An outdated definition can cause ordinary errors before any shard has checked it. These errors have no `RetryReason`,
// because the code that throws them cannot know their cause.

import { sqlstateOf } from '@themisdb/sql';

/** Data exceptions, errors of binding, and violations of NOT NULL and CHECK. */
const definitionStates = ['22', '42', '23502', '23514'];
/** Unsupported features, unknown cursors, schemas and the like, conflicts, and overload. */
const senderStates = ['0A', '3', '40001', '53'];

function hasState(error: unknown, prefixes: readonly string[]): boolean {
  const sqlstate = sqlstateOf(error);
  return prefixes.some((prefix) => sqlstate.startsWith(prefix));
}

/** Whether a statement may succeed with a newer catalog. */
export function mayBeOutdatedDefinition(error: unknown): boolean {
  return hasState(error, definitionStates);
}

/** Whether a shipped statement that has failed is run again on the node of its connection. */
export function isRepeatedBySender(error: unknown): boolean {
  return mayBeOutdatedDefinition(error) || hasState(error, senderStates);
}
