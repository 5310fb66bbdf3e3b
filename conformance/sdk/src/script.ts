import { setTimeout as sleep } from 'node:timers/promises';
import type { Value, ValueObject } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';

/**
 * A scripted response. With `hang_up`, the connection is closed after `body`, which may be empty.
 */
export interface ScriptedResponse {
  readonly status?: number;
  /** `$node1` and `$node2` are replaced with the server addresses. */
  readonly body?: Value;
  /** A raw response body, which is sent instead of `body`. */
  readonly text?: string;
  readonly hang_up?: boolean;
  readonly delay_ms?: number;
  /** The header `X-Themis-Commit-Token`. `$now` is replaced with one of the current time. */
  readonly token?: string;
  /** The header `X-Themis-Transaction`. */
  readonly transaction?: string;
  /** The header `X-Themis-Owner`. */
  readonly owner?: string;
  /** The header `X-Themis-Region`. */
  readonly region?: string;
  /** The header `X-Themis-Shard-Map`. */
  readonly shard_map?: string;
  /** The header `X-Themis-Placement`, without the namespace: `/things=shard-key` or `=colocated`. */
  readonly placement?: string;
  /** The header `X-Themis-Shard-Key`. */
  readonly shard_key?: string;
  /** The header `X-Themis-Routing-Parameter`. */
  readonly routing_parameter?: string;
  /** The 1-based number of the node that the header `X-Themis-Leader` names. */
  readonly leader?: number;
}

export interface ScriptedRequest {
  /** The one-based number of the server that received the request. */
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

/** Replays a case's responses in order and records the requests. The last response repeats. */
export class Script {
  readonly seen: ValueObject[] = [];
  readonly refusesFrames: boolean;
  readonly #responses: readonly ScriptedResponse[];
  readonly #maps: readonly ScriptedResponse[];
  /** The nodes from which the client has requested the shard map. */
  readonly #mapSources: number[] = [];
  readonly #urls: readonly string[];
  #lastMs: number | undefined;

  constructor(
    source: {
      readonly responses?: readonly ScriptedResponse[];
      readonly maps?: readonly ScriptedResponse[];
      readonly refuses_frames?: boolean;
    },
    urls: readonly string[],
  ) {
    this.#responses = source.responses ?? [];
    this.#maps = source.maps ?? [];
    this.refusesFrames = source.refuses_frames === true;
    this.#urls = urls;
  }

  async reply(request: ScriptedRequest): Promise<Reply> {
    const map = request.path === '/v1/shard-map' ? this.#maps[this.#mapSources.length] : undefined;
    const response =
      map ?? this.#responses[Math.min(this.seen.length, this.#responses.length - 1)]!;
    if (map === undefined) this.#remember(request);
    else this.#mapSources.push(request.node);
    if (response.delay_ms !== undefined) await sleep(response.delay_ms);
    const text = response.text ?? (response.body === undefined ? '' : stringifyJson(response.body));
    const now = `${Date.now().toString(16).padStart(12, '0')}0000`;
    return {
      status: response.status ?? 200,
      headers: {
        ...(response.token === undefined
          ? {}
          : { 'x-themis-commit-token': response.token.replace('$now', now) }),
        ...(response.transaction === undefined
          ? {}
          : { 'x-themis-transaction': response.transaction }),
        ...(response.region === undefined ? {} : { 'x-themis-region': response.region }),
        ...(response.owner === undefined ? {} : { 'x-themis-owner': response.owner }),
        ...(response.shard_map === undefined ? {} : { 'x-themis-shard-map': response.shard_map }),
        ...(response.placement === undefined
          ? {}
          : {
              'x-themis-placement': `${String(request.headers['x-themis-namespace'])}${response.placement}`,
            }),
        ...(response.shard_key === undefined ? {} : { 'x-themis-shard-key': response.shard_key }),
        ...(response.routing_parameter === undefined
          ? {}
          : { 'x-themis-routing-parameter': response.routing_parameter }),
        ...(response.leader === undefined
          ? {}
          : { 'x-themis-leader': this.#urls[response.leader - 1]! }),
      },
      body: text.replaceAll(/\$node(\d)/g, (_, node: string) => this.#urls[Number(node) - 1]!),
      hangsUp: response.hang_up === true,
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
      is_key_timed: /^timed-[0-9a-f]{16}-/.test(key ?? ''),
      is_repeated: this.seen.some((each) => each['idempotency_key'] === key),
      is_first_attempt: headers['x-themis-first-attempt'] === 'true',
      signature,

      is_signed_anew:
        signature !== null && this.seen.every((each) => each['signature'] !== signature),
      consistency: headers['x-themis-consistency'] ?? null,
      commit_token: headers['x-themis-commit-token'] ?? null,
      transaction: headers['x-themis-transaction'] ?? null,
      authorization: headers['authorization'] ?? null,
      map_sources: [...this.#mapSources],
      waited_ms: Math.ceil(nowMs - (this.#lastMs ?? nowMs)),
    });
    this.#lastMs = nowMs;
  }
}
