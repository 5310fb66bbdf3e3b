import { foundBy, type PlantedBug } from './planted-bug.ts';

const sessions = 'simulator/src/session-processes.search.test.ts';
const mirror = 'kv/src/mirror/mirror.test.ts';

/** Bugs of the mirrors on which session processes run. */
export const mirrorBugs: readonly PlantedBug[] = [
  foundBy('simulator/src/mirrors.search.test.ts', 'a mirror does not catch up after a request', [
    'server/src/postgres/connection.ts',
    'this.#host.catchUp?.()',
    'undefined',
  ]),
  foundBy(sessions, 'a mirror does not catch up after a lock', [
    'cluster/src/processes/owner-link.ts',
    'const applying = this.catchUp();',
    'const applying = undefined;',
  ]),
  foundBy(mirror, 'a mirror releases a base early', [
    'kv/src/mirror/base.ts',
    'if (--base.holders === 0)',
    'if (--base.holders === 0 || base !== this.#current)',
  ]),
  foundBy(mirror, 'the drain of a mirror misses a slot', [
    'kv/src/mirror/follow.ts',
    '[...this.layers.sealed!.newest(), ...unbuffered]',
    '[...this.layers.sealed!.newest(), ...unbuffered].slice(1)',
  ]),
];
