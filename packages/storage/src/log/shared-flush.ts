import type { KvEngine } from '@themisdb/kv';

interface Flushes {
  readonly inFlight: Promise<void>;
  /** The flush that starts when the one in flight ends. */
  next: Promise<void> | undefined;
}

const flushes = new WeakMap<KvEngine, Flushes>();

/**
 * Makes all earlier writes to the engine durable. The stores of a node share one engine, so calls made
 * during a flush share the next flush.
 */
export function sharedFlush(engine: KvEngine): Promise<void> {
  const current = flushes.get(engine);
  if (current === undefined) return begin(engine);
  current.next ??= current.inFlight.then(
    () => begin(engine),
    () => begin(engine),
  );
  return current.next;
}

function begin(engine: KvEngine): Promise<void> {
  const inFlight = engine.flush();
  const current: Flushes = { inFlight, next: undefined };
  flushes.set(engine, current);
  const ended = (): void => {
    if (current.next === undefined) flushes.delete(engine);
  };
  inFlight.then(ended, ended);
  return inFlight;
}
