/** Compares parts of definitions, in which an undefined property equals a missing one. */
export function isDeepEqual(a: unknown, b: unknown): boolean {
  if (a === b || typeof a !== 'object' || typeof b !== 'object' || a === null || b === null)
    return a === b;
  return Object.keys({ ...a, ...b }).every((name) =>
    isDeepEqual(Reflect.get(a, name), Reflect.get(b, name)),
  );
}
