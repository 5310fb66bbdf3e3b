import { hasCode, isThemisError } from '@themisdb/base';
import type { BatchWriteAnswer } from '@themisdb/protocol';
import { afterTurn } from './after-turn.ts';
import type { Session } from './session.ts';
import type { WriteResult } from './types.ts';

/** Sends one document, given as JSON, in a request of its own. */
export type PutAlone = (text: string) => Promise<WriteResult>;

interface Waiting {
  readonly item: string;
  /** Undefined: it was not written. */
  readonly resolve: (result: WriteResult | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** So many puts are under way before any is combined. A program that makes fewer at a time is never delayed. */
const aloneMax = 4;
/** Small, so that the next batch fills while the last is synced. */
const batchMax = 16;
const textLengthMax = 16 * 1024;

/**
 * Combines the puts made in one turn of the event loop into requests to `/batch/put`, each with one idempotency key. A put
 * that the server refuses there is sent again alone, so it gets its own error and harms no other.
 */
export class WriteCoalescer {
  readonly #session: Session;
  readonly #underWay = new Set<string>();
  readonly #batched = new Map<string, Promise<void>>();
  #waiting: Waiting[] = [];

  constructor(session: Session) {
    this.#session = session;
  }

  async put(reference: string, text: string, alone: PutAlone): Promise<WriteResult> {
    if (text.length > textLengthMax || this.#underWay.has(reference)) return alone(text);
    this.#underWay.add(reference);
    try {
      const isCombined = this.#underWay.size > aloneMax;
      return (isCombined ? await this.#add(reference, text) : undefined) ?? (await alone(text));
    } finally {
      this.#underWay.delete(reference);
    }
  }

  /** Resolves when the batch with a put of this entity has ended. A later write waits for that, or it could overtake. */
  batchOf(reference: string): Promise<void> | undefined {
    return this.#batched.get(reference);
  }

  #add(reference: string, text: string): Promise<WriteResult | undefined> {
    const written = new Promise<WriteResult | undefined>((resolve, reject) => {
      const item = `{"ref":${JSON.stringify(reference)},"entity":${text}}`;
      const count = this.#waiting.push({ item, resolve, reject });
      if (count === 1) afterTurn(() => this.#flush());
      else if (count === batchMax) this.#flush();
    });
    const forget = (): void => void this.#batched.delete(reference);
    this.#batched.set(reference, written.then(forget, forget));
    return written;
  }

  #flush(): void {
    const batch = this.#waiting;
    this.#waiting = [];
    if (batch.length > 1) void this.#send(batch);
    else batch[0]?.resolve(undefined);
  }

  async #send(batch: readonly Waiting[]): Promise<void> {
    try {
      const { body } = await this.#session.write({
        method: 'POST',
        path: '/batch/put',
        headers: { 'content-type': 'application/json' },
        body: `{"items":[${batch.map(({ item }) => item).join(',')}]}`,
      });
      for (const [i, { resolve }] of batch.entries()) {
        const result = (body as BatchWriteAnswer).results[i]!;
        if ('error' in result) resolve(undefined);
        else {
          const { created: _, ...written } = result;
          resolve(written);
        }
      }
    } catch (error) {
      for (const { resolve, reject } of batch)
        if (isRefusedForContent(error)) resolve(undefined);
        else reject(error);
    }
  }
}

/** Every attempt was refused alike, so none had an effect. After other errors a new key could write twice. */
function isRefusedForContent(error: unknown): boolean {
  if (isThemisError(error) && error.kind === 'invalid') return true;
  return hasCode(error, 'PERMISSION_DENIED', 'LIMIT_EXCEEDED', 'BODY_TOO_LARGE');
}
