import type { Owner } from '@themisdb/database';
import type { RequestSession } from './request-session.ts';

/** So few that a session which nobody takes is dropped while it is young. */
const idleMax = 8;

/** Everything from which a new session is made. */
export interface SessionSource extends Owner {
  readonly settings: readonly (readonly [string, string])[];
  /** The catalog and the roles, which have the default settings. Both are replaced when they change. */
  readonly catalog: object;
  readonly roles: object;
}

/** The sessions of the last requests that have left nothing behind. They hold no resources, so none has to be closed. */
export class IdleSessions {
  readonly #all: RequestSession[] = [];

  /** Returns a session that is the same as a new one would be. */
  take(source: SessionSource): RequestSession | undefined {
    for (let i = this.#all.length - 1; i >= 0; i--)
      if (isSame(this.#all[i]!.source!, source)) return this.#all.splice(i, 1)[0];
    return undefined;
  }

  add(session: RequestSession): void {
    if (this.#all.push(session) > idleMax) this.#all.shift();
  }
}

function isSame(a: SessionSource, b: SessionSource): boolean {
  return (
    a.catalog === b.catalog &&
    a.roles === b.roles &&
    a.namespace === b.namespace &&
    (a.principal === b.principal || hasSameFields(a.principal, b.principal)) &&
    a.settings.length === b.settings.length &&
    (a.settings.length === 0 || haveSameSettings(a, b))
  );
}

function haveSameSettings(a: SessionSource, b: SessionSource): boolean {
  return a.settings.every((pair, i) => hasSameFields(pair, b.settings[i]!));
}

/** Fields that are objects must be identical. */
function hasSameFields(a: object, b: object): boolean {
  const entries = Object.entries(a);
  return (
    entries.length === Object.keys(b).length &&
    entries.every(([name, value]) => name in b && Reflect.get(b, name) === value)
  );
}
