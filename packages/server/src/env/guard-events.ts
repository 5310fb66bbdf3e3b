import type { EventEmitter } from 'node:events';
import { BugBoundary, type BoundaryEnv } from '@themisdb/base';

type Destroyable = EventEmitter & { destroy(): void };

/** Passes an exception in any listener of `emitter`, also in that of a library, to `onError`. */
export function guardEvents(emitter: EventEmitter, onError: (error: unknown) => void): void {
  const emit = emitter.emit.bind(emitter);
  // V8 allocates a function in the old generation if its literal is assigned to a property.
  const guarded = (...args: Parameters<typeof emit>): boolean => {
    try {
      return emit(...args);
    } catch (error) {
      onError(error);
      return true;
    }
  };
  emitter.emit = guarded;
}

/** The boundary of a client's socket or stream. After a bug it is destroyed, which ends its requests like a disconnect. */
export function connectionBoundary(env: BoundaryEnv, connection: Destroyable): BugBoundary {
  return new BugBoundary(env, () => connection.destroy());
}

/** Like `connectionBoundary`, and also guards all listeners of the connection. */
export function guardConnection(env: BoundaryEnv, connection: Destroyable): BugBoundary {
  const boundary = connectionBoundary(env, connection);
  guardEvents(connection, (error) => boundary.fail(error));
  return boundary;
}
