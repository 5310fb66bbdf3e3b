import type { ShardSnapshot } from '@themisdb/storage';

/** Stands for a shard that had no leader at a moment. Whoever needs anything of it gets the error; others go on. */
export function absentState(outage: Error): ShardSnapshot {
  const fail = (): never => {
    throw outage;
  };
  // A stream fails when it is read, as that of a node does which is lost meanwhile.
  async function* stream(): AsyncGenerator<never, never> {
    for (;;) yield fail();
  }
  return {
    get index() {
      return fail();
    },
    get timestamp() {
      return fail();
    },
    get catalog() {
      return fail();
    },
    get owned() {
      return fail();
    },
    get: () => Promise.reject(outage),
    edges: () => Promise.reject(outage),
    scan: stream,
    search: stream,
    measure: stream,
    run: stream,
    release: () => undefined,
  };
}
