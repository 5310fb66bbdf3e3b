import type { MetadataEntry, MetadataStore } from '../contract.ts';
import { callServer, within } from './errors.ts';
import { EtcdGateway } from './etcd-gateway.ts';
import type { EtcdAddress } from './etcd-url.ts';

/** The gateway leaves out fields that are empty or false. */
interface RangeResponse {
  readonly kvs?: readonly { readonly value?: string; readonly mod_revision: string }[];
}

interface TxnResponse {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
}

interface Reading {
  readonly entry: MetadataEntry | undefined;
  /** The member that responded. */
  readonly member: EtcdGateway;
}

/** The revision of an entry is etcd's `mod_revision`, which is 0 for an absent key. */
export class EtcdMetadata implements MetadataStore {
  readonly description: string;
  readonly #members: readonly EtcdGateway[];
  readonly #timeoutMs: number;
  #preferred = 0;
  #isClosed = false;

  constructor(address: EtcdAddress, timeoutMs: number) {
    this.description = `etcd at ${address.endpoints.join(',')}`;
    this.#members = address.endpoints.map((endpoint) => new EtcdGateway(endpoint, address));
    this.#timeoutMs = timeoutMs;
  }

  get(key: string): Promise<MetadataEntry | undefined> {
    return callServer(this.description, this.#timeoutMs, async () => (await this.#read(key)).entry);
  }

  put(key: string, value: string, expected: string | undefined): Promise<string | undefined> {
    return callServer(this.description, this.#timeoutMs, async (signal) => {
      // Read first to find a healthy etcd member, because a read can safely be retried on another member. The
      // write cannot: if its first attempt had succeeded unnoticed, the retry would be refused.
      const { entry, member } = await this.#read(key);
      if (entry?.revision !== expected) return undefined;
      const transaction = {
        compare: [
          { key: base64(key), target: 'MOD', result: 'EQUAL', mod_revision: expected ?? '0' },
        ],
        success: [{ request_put: { key: base64(key), value: base64(value) } }],
      };
      const response = await member.call<TxnResponse>('kv/txn', transaction, signal);
      return response.succeeded === true ? response.header.revision : undefined;
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const member of this.#members) member.disconnect();
  }

  /**
   * Tries the members in turn, starting with the last one that responded. Each gets an equal share of
   * the timeout.
   */
  async #read(key: string): Promise<Reading> {
    const count = this.#members.length;
    const first = this.#preferred;
    for (let attempt = 0; ; attempt++) {
      if (this.#isClosed) throw new Error('the connection was closed');
      const index = (first + attempt) % count;
      const member = this.#members[index]!;
      try {
        const response = await within(Math.ceil(this.#timeoutMs / count), (signal) =>
          member.call<RangeResponse>('kv/range', { key: base64(key) }, signal),
        );
        this.#preferred = index;
        return { entry: entryOf(response), member };
      } catch (error) {
        member.disconnect();
        if (attempt === count - 1) throw error;
      }
    }
  }
}

function entryOf({ kvs: [found] = [] }: RangeResponse): MetadataEntry | undefined {
  if (found === undefined) return undefined;
  return {
    value: Buffer.from(found.value ?? '', 'base64').toString(),
    revision: found.mod_revision,
  };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
