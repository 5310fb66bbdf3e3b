import type { Value } from '@themisdb/base';
import {
  defineFunction,
  parseQualifiedName,
  sqlError,
  type RoutineDefinition,
  type RoutineFlags,
} from '@themisdb/sql';
import type { SessionCatalog } from '../session-catalog.ts';
import type { SqlScope } from '../scope.ts';

// The registry of the functions that need the session.

export const definitions: RoutineDefinition[] = [];

/** The names of the functions that return a promise. */
export const awaitedFunctions: Set<string> = new Set();
/** See `SqlSchema.orderedFunctions`. */
export const orderedFunctions: Set<string> = new Set();

type Body<Args> = (args: Args, catalog: SessionCatalog) => Value | Iterable<Value> | undefined;

/** `names` are separated by spaces. A result of undefined is NULL. */
export function define<Args = readonly Value[]>(
  names: string,
  signature: string,
  body: Body<Args>,
  flags?: RoutineFlags,
): void {
  if (flags?.volatility === 'volatile')
    for (const name of names.split(' ')) orderedFunctions.add(name);
  for (const name of names.split(' '))
    definitions.push(
      defineFunction<Args>(
        name + signature,
        (args, context) => {
          const catalog = context.catalog as SessionCatalog;
          catalog.statement?.scope.beforeCall?.(name);
          return body(args, catalog) ?? null;
        },
        { volatility: 'stable', passes: 8, ...flags },
      ),
    );
}

export function defineAwaited<Args>(
  name: string,
  signature: string,
  body: (args: Args, catalog: SessionCatalog) => Promise<Value>,
  flags?: RoutineFlags,
): void {
  awaitedFunctions.add(name);
  define(name, signature, body as unknown as Body<Args>, { volatility: 'volatile', ...flags });
}

export function scopeOf({ statement }: SessionCatalog): SqlScope {
  return statement!.scope;
}

export function mustOid(name: string, catalog: SessionCatalog): number {
  const oid = catalog.oidOf('regclass', name);
  if (oid === undefined)
    throw sqlError('42P01', `relation "${parseQualifiedName(name).join('.')}" does not exist`);
  return oid;
}
