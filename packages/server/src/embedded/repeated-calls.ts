// The function of `db.transaction` runs again after a conflict. If it writes through `db` instead of its transaction, that write
// has already committed, and is often the cause of the conflict. So a repeated run may only read through `db`.
//
// A first run is not watched: before Node.js 24, an AsyncLocalStorage slows down every promise of the process while it is in use.
import { AsyncLocalStorage } from 'node:async_hooks';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  onlyReads,
  queryModifies,
  type Backend,
  type Operations,
  type Work,
} from '../sharing/backend.ts';

interface Repetition {
  readonly backend: Backend;
}

const context = new AsyncLocalStorage<Repetition>();
/** Callbacks that a function has left behind keep its context, but are no longer part of it. */
const running = new Set<Repetition>();

export function guardRepetition(backend: Backend, work: Work): Work {
  let runs = 0;
  return async (transaction) => {
    if (++runs === 1) return await work(transaction);
    const repetition = { backend };
    running.add(repetition);
    try {
      return await context.run(repetition, work, transaction);
    } finally {
      running.delete(repetition);
      if (running.size === 0) context.disable();
    }
  };
}

/** The operations of a namespace outside of a transaction. */
export function outsideOperations(backend: Backend, namespace: string): Operations {
  const operations = backend.operations(namespace);
  return {
    call(call) {
      if (!isRepeated(backend) || onlyReads(call)) return operations.call(call);
      if (call.method !== 'sql') return Promise.reject(wouldRepeat(call.method));
      // Only running a statement shows whether it writes.
      return backend
        .transaction(namespace, (inside) => inside.call(call), { readOnly: true })
        .catch((error: unknown) => {
          const sqlstate = isThemisError(error) ? error.details['sqlstate'] : undefined;
          throw sqlstate === '25006' || sqlstate === '2D000' ? wouldRepeat('sql') : error;
        });
    },
    async query(...args) {
      if (isRepeated(backend) && (await queryModifies(operations, args)))
        throw wouldRepeat('query');
      return await operations.query(...args);
    },
  };
}

export function refuseIfRepeated(backend: Backend, method: string): void {
  if (isRepeated(backend)) throw wouldRepeat(method);
}

function isRepeated(backend: Backend): boolean {
  const repetition = running.size === 0 ? undefined : context.getStore();
  return repetition?.backend === backend && running.has(repetition);
}

function wouldRepeat(method: string): Error {
  return themisError('BAD_REQUEST', {
    message: `the function of transaction() calls ${method}() on the database instead of on its transaction. Such a call commits on its own, so it is not repeated after a conflict; use the function's argument, as in tx.sql()`,
  });
}
