import { type Awaitable, type Value, assert } from '@themisdb/base';
import { allowedForBrowsers, refusedForBrowsers } from '@themisdb/database';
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

interface SessionFlags extends RoutineFlags {
  /**
   * - `catalog`, the default: the session and the newest catalog.
   * - `session`: the session, and no definitions but those that the arguments name.
   * - `shipped state`: only the part of the session that is shipped with a statement.
   */
  readonly needs?: 'catalog' | 'session' | 'shipped state';
  /** Whether a call can have an effect that no rollback undoes. */
  readonly isLasting?: boolean;
}

const lastingFunctions = new Set<string>();
const needsByName = new Map<string, SessionFlags['needs']>();

/** Whether some of these functions and system tables need the newest catalog. */
export function readsCatalog(sessionCalls: ReadonlySet<string>): boolean {
  return [...sessionCalls].some((name) => (needsByName.get(name) ?? 'catalog') === 'catalog');
}

/** Whether some of these functions are `isLasting`. */
export function hasLastingCalls(sessionCalls: ReadonlySet<string>): boolean {
  return [...sessionCalls].some((name) => lastingFunctions.has(name));
}

/** Whether some of these functions insert a row in the session's transaction. */
export function sendsMessages(sessionCalls: ReadonlySet<string>): boolean {
  return sessionCalls.has('pg_notify') || sessionCalls.has('pg_logical_emit_message');
}

/** Whether some of these functions describe the snapshot of their statement. */
export function describesSnapshot(sessionCalls: ReadonlySet<string>): boolean {
  return sessionCalls.has('pg_current_snapshot') || sessionCalls.has('txid_current_snapshot');
}

/** Whether a function can run on the node to which its statement is shipped. */
export function isPortableFunction(name: string): boolean {
  return needsByName.get(name) === 'shipped state';
}

export function isRefusedForBrowsers(name: string): boolean {
  return orderedFunctions.has(name) && !allowedForBrowsers.functions.has(name);
}

type Body<Args> = (args: Args, catalog: SessionCatalog) => Value | Iterable<Value> | undefined;

/** `names` are separated by spaces. A result of undefined is NULL. */
export function define<Args = readonly Value[]>(
  names: string,
  signature: string,
  body: Body<Args>,
  flags?: SessionFlags,
): void {
  const { needs = 'catalog', volatility } = flags ?? {};
  for (const name of names.split(' ')) {
    assert((needsByName.get(name) ?? needs) === needs, `the overloads of ${name} have equal needs`);
    needsByName.set(name, needs);
    if (flags?.isLasting === true) lastingFunctions.add(name);
    if (volatility === 'volatile') orderedFunctions.add(name);
    const isRefused = volatility === 'volatile' && isRefusedForBrowsers(name);
    definitions.push(
      defineFunction<Args>(
        name + signature,
        (args, context) => {
          const catalog = context.catalog as SessionCatalog;
          const scope = catalog.statement?.scope;
          if (isRefused && isCalledByBrowser(catalog))
            throw refusedForBrowsers(`the function ${name}`);
          scope?.beforeCall?.(name);
          if (scope !== undefined && volatility === 'volatile') {
            scope.volatileCalls++;
            scope.unrepeatableCalls++;
          }
          return body(args, catalog) ?? null;
        },
        { volatility: 'stable', passes: 8, ...flags },
      ),
    );
  }
}

function isCalledByBrowser({ session, roles }: SessionCatalog): boolean {
  return roles.routines.length === 0 && session.database.isBrowser(session.caller);
}

export function defineAwaited<Args>(
  name: string,
  signature: string,
  body: (args: Args, catalog: SessionCatalog) => Awaitable<Value>,
  flags?: SessionFlags,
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
