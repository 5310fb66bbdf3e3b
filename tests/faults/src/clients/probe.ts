import type { Violation } from './violation.ts';
import { now } from './history.ts';
import { isFinal, verdictOf, type Response } from './http-client.ts';
import { entityPath, sleep, strong, work, type WorkerOptions } from './worker.ts';

/** An acknowledged insert, with the start and end times of the successful attempt. */
export interface Ack {
  readonly key: string;
  readonly attempted: number;
  readonly returned: number;
}

export interface ProbeLog {
  readonly name: string;
  readonly acks: Ack[];
  /** Inserts that were certainly rejected and must not be found. */
  readonly refused: string[];
  readonly violations: Violation[];
  strongReads: number;
}

const retryMs = 20;

/**
 * Inserts documents with new keys, one at a time. Like a real application, it retries each insert with
 * an idempotency key until it is acknowledged, switching nodes after each failure.
 */
export function probe(
  options: WorkerOptions & { readonly padBytes: number },
  log: ProbeLog,
): Promise<void> {
  const { http, name, place } = options;
  const pad = 'x'.repeat(options.padBytes);
  let n = 0;
  return work(options, async () => {
    const key = `${name}-${n++}`;
    const headers = {
      'idempotency-key': `${place.acks}-${key}`,
      'if-none-match': '*',
    };
    const attempts: string[] = [];
    for (let wasRefused = true; ;) {
      const attempted = now();
      const response = await http.send('PUT', entityPath(place.acks, key), {
        headers,
        json: { value: key, pad },
      });
      const verdict = verdictOf(response);
      // Refused connections only mean that the node is down, so they are not recorded.
      if (response.type !== 'refused') attempts.push(describe(http.endpoint, attempted, response));
      if (verdict === 'done') {
        log.acks.push({ key, attempted, returned: now() });
        return;
      }
      if (isFinal(response) && response.type === 'response') {
        const text = `insert of ${key} under one idempotency key: ${attempts.join('; ')}`;
        log.violations.push({ type: 'other', count: 1, text });
        return;
      }
      wasRefused &&= verdict === 'refused';
      if (options.isOver()) {
        if (wasRefused) log.refused.push(key);
        return;
      }
      http.next();
      await sleep(retryMs);
    }
  });
}

/** `127.0.0.1:8001 at 1234: 503 NO_LEADER`. */
function describe(endpoint: string, attempted: number, response: Response): string {
  const what =
    response.type === 'response' ? `${response.status} ${detailOf(response.body)}` : response.type;
  return `${endpoint.replace('http://', '')} at ${Math.round(attempted)}: ${what}`;
}

function detailOf(body: unknown): string {
  const { detail = '', error } = (body ?? {}) as { detail?: string; error?: unknown };
  return `${detail} ${JSON.stringify(error)}`;
}

/** Checks that a strong read on any node finds the newest insert acknowledged to another client. */
export function watch(
  options: WorkerOptions,
  logs: readonly ProbeLog[],
  mine: ProbeLog,
): Promise<void> {
  const { http, prng, place } = options;
  return work(options, async () => {
    const log = prng.pick(logs);
    const newest = log.acks.at(-1);
    if (newest === undefined) return;
    http.goTo(prng.below(1000));
    const called = now();
    const response = await http.send('GET', entityPath(place.acks, newest.key), {
      headers: strong,
    });
    if (response.type !== 'response') return;
    if (response.status === 200) mine.strongReads++;
    if (response.status === 404) {
      const text = `stale strong read at ${http.endpoint}: ${newest.key} was acknowledged at ${newest.returned}, read at ${called} and not found (${response.code})`;
      mine.violations.push({ type: 'stale-read', count: 1, text });
    }
  });
}
