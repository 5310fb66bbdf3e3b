import { now, type History, type RegisterOperation } from './history.ts';
import { isFinal, verdictOf, type Response, type RequestOptions } from './http-client.ts';
import { entityPath, sleep, strong, work, type WorkerOptions } from './worker.ts';

const keysPerRound = 4;
const retryMs = 20;
const afterOpenMs = 500;

type Input = RegisterOperation['input'];
type Outcome = RegisterOperation['outcome'];

interface Seen {
  readonly value: string | null;
  readonly rev: string | undefined;
}

export interface RegisterOptions extends WorkerOptions {
  /** Whether to retry writes of unknown outcome with an idempotency key instead of giving up. */
  readonly isPersistent: boolean;
}

/**
 * Runs reads, writes and compare-and-sets on registers stored as documents. Values are unique, so the
 * version in a compare-and-set's `If-Match` header identifies the expected value.
 */
export function useRegisters(
  options: RegisterOptions,
  history: History<RegisterOperation>,
): Promise<void> {
  const { name, place, prng, http } = options;
  let count = 0;
  let epoch = 0;

  async function record(key: string, input: Input, run: () => Promise<Outcome>): Promise<Outcome> {
    const call = now();
    const outcome = await run();
    const returned = outcome.type === 'unknown' ? Infinity : now();
    const process = `${name}.${epoch}`;
    history.add({ process, key: `${place.round}/${key}`, input, call, returned, outcome });
    // The operation may still be in flight, so the client continues as a new process.
    if (outcome.type === 'unknown') {
      epoch++;
      // Pause to limit the number of unresolved writes, each of which multiplies the checker's search
      // space.
      await sleep(afterOpenMs);
    }
    return outcome;
  }

  async function read(key: string): Promise<Seen | undefined> {
    let seen: Seen | undefined;
    await record(key, { type: 'read' }, async () => {
      const response = await http.send('GET', entityPath(place.registers, key), {
        headers: strong,
      });
      seen = seenIn(response);
      // A read without a response has no effect either way.
      if (seen === undefined) return { type: 'failed' };
      return { type: 'ok', output: { type: 'read', value: seen.value } };
    });
    if (seen === undefined) http.next();
    return seen;
  }

  async function put(
    key: string,
    value: string,
    conditions: Record<string, string>,
  ): Promise<Response[]> {
    const request: RequestOptions = {
      headers: {
        ...conditions,
        ...(options.isPersistent ? { 'idempotency-key': `${place.registers}-${value}` } : {}),
      },
      json: { value },
    };
    const responses: Response[] = [];
    for (;;) {
      const response = await http.send('PUT', entityPath(place.registers, key), request);
      responses.push(response);
      if (isFinal(response)) return responses;
      http.next();
      if (!options.isPersistent || options.isOver()) return responses;
      await sleep(retryMs);
    }
  }

  async function write(key: string, value: string): Promise<void> {
    await record(key, { type: 'write', value }, async () => {
      const verdict = verdictOfAll(await put(key, value, {}));
      if (verdict === 'done') return { type: 'ok', output: { type: 'write' } };
      return { type: verdict === 'refused' ? 'failed' : 'unknown' };
    });
  }

  async function compareAndSet(key: string, value: string): Promise<void> {
    const seen = await read(key);
    if (seen === undefined) return;
    const condition: Record<string, string> =
      seen.rev === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${seen.rev}"` };
    await record(key, { type: 'cas', expected: seen.value, value }, async () => {
      const responses = await put(key, value, condition);
      const last = responses.at(-1)!;
      const verdict = verdictOfAll(responses);
      if (verdict === 'done') return { type: 'ok', output: { type: 'cas', swapped: true } };
      if (verdict === 'unknown') return { type: 'unknown' };
      if (last.type === 'response' && last.status === 412) {
        return { type: 'ok', output: { type: 'cas', swapped: false } };
      }
      return { type: 'failed' };
    });
  }

  return work(options, async () => {
    const key = `k${prng.below(keysPerRound)}`;
    const value = `${name}-${count++}`;
    const dice = prng.below(100);
    if (dice < 40) await read(key);
    else if (dice < 75) await write(key, value);
    else await compareAndSet(key, value);
  });
}

function seenIn(response: Response): Seen | undefined {
  if (response.type !== 'response') return undefined;
  if (response.code === 'ENTITY_NOT_FOUND') return { value: null, rev: undefined };
  if (response.status !== 200) return undefined;
  const { value, _rev: rev } = response.body as { value: string; _rev: string };
  return { value, rev };
}

/**
 * Combines the attempts made with one idempotency key. A final response decides the outcome of all of
 * them. Without one, any attempt of unknown outcome makes the whole outcome unknown.
 */
function verdictOfAll(responses: readonly Response[]): 'done' | 'refused' | 'unknown' {
  const last = responses.at(-1)!;
  if (isFinal(last)) return verdictOf(last);
  return responses.every((response) => verdictOf(response) === 'refused') ? 'refused' : 'unknown';
}
