import { setTimeout as sleep } from 'node:timers/promises';
import type { Value, ValueObject } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';

/** One answer: with `hang_up` the connection ends after what `body` has, which may be nothing. */
export interface ScriptedAnswer {
  readonly status?: number;
  /** `$node1` and `$node2` in it stand for the addresses of the servers. */
  readonly body?: Value;
  /** Sent as it is, in place of `body`. */
  readonly text?: string;
  readonly hang_up?: boolean;
  readonly delay_ms?: number;
  /** The header `X-Themis-Token`. */
  readonly token?: string;
  /** The header `X-Themis-Shard-Map`. */
  readonly shard_map?: string;
  /** The node that the header `X-Themis-Leader` names, from 1. */
  readonly leader?: number;
}

export interface ScriptedRequest {
  /** Which server was asked, from 1. */
  readonly node: number;
  readonly protocol: 'http' | 'frames';
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly hangsUp: boolean;
}

/** Answers what a case says, whatever is asked, and remembers the requests. The last answer is repeated. */
export class Script {
  readonly seen: ValueObject[] = [];
  readonly refusesFrames: boolean;
  readonly #answers: readonly ScriptedAnswer[];
  readonly #urls: readonly string[];
  #lastMs: number | undefined;

  constructor(
    source: { readonly answers?: readonly ScriptedAnswer[]; readonly refuses_frames?: boolean },
    urls: readonly string[],
  ) {
    this.#answers = source.answers ?? [];
    this.refusesFrames = source.refuses_frames === true;
    this.#urls = urls;
  }

  async reply(request: ScriptedRequest): Promise<Reply> {
    const answer = this.#answers[Math.min(this.seen.length, this.#answers.length - 1)]!;
    this.#remember(request);
    if (answer.delay_ms !== undefined) await sleep(answer.delay_ms);
    const text = answer.text ?? (answer.body === undefined ? '' : stringifyJson(answer.body));
    return {
      status: answer.status ?? 200,
      headers: {
        ...(answer.token === undefined ? {} : { 'x-themis-token': answer.token }),
        ...(answer.shard_map === undefined ? {} : { 'x-themis-shard-map': answer.shard_map }),
        ...(answer.leader === undefined
          ? {}
          : { 'x-themis-leader': this.#urls[answer.leader - 1]! }),
      },
      body: text.replaceAll(/\$node(\d)/g, (_, node: string) => this.#urls[Number(node) - 1]!),
      hangsUp: answer.hang_up === true,
    };
  }

  #remember({ headers, ...request }: ScriptedRequest): void {
    const key = headers['idempotency-key']?.toString();
    const signature = headers['signature-input'] ?? null;
    const nowMs = performance.now();
    this.seen.push({
      ...request,
      idempotency_key: key ?? null,
      key_placed_at: key?.split('@')[1] ?? null,
      is_repeated: this.seen.some((each) => each['idempotency_key'] === key),
      signature,
      is_signed_anew:
        signature !== null && this.seen.every((each) => each['signature'] !== signature),
      consistency: headers['x-themis-consistency'] ?? null,
      transaction: headers['x-themis-transaction'] ?? null,
      authorization: headers['authorization'] ?? null,
      waited_ms: Math.ceil(nowMs - (this.#lastMs ?? nowMs)),
    });
    this.#lastMs = nowMs;
  }
}
