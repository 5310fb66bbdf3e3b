import type { Run } from '../operator.ts';

const warned = new WeakMap<Run, Set<string>>();

/** Raises only the first warning of a run about a subject, because a search can meet millions of edges. */
export function warnOnce(run: Run, subject: string, message: string): void {
  const subjects = warned.get(run) ?? new Set();
  if (subjects.has(subject)) return;
  warned.set(run, subjects.add(subject));
  run.context.warn('AQL_INVALID_ARGUMENT_TYPE', message);
}
