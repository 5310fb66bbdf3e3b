import type { Execution } from '../operator.ts';

const warned = new WeakMap<Execution, Set<string>>();

/** Raises a warning at most once per query and subject, because a traversal may visit millions of edges. */
export function warnOnce(run: Execution, subject: string, message: string): void {
  const subjects = warned.get(run) ?? new Set();
  if (subjects.has(subject)) return;
  warned.set(run, subjects.add(subject));
  run.context.warn('AQL_INVALID_ARGUMENT_TYPE', message);
  run.context.session?.warn?.(message);
}
