import {
  emptyBytes,
  hasCode,
  isThemisError,
  utf8Decode,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import { mayHaveTakenEffect, unknownOutcome, type ClusterNodes } from '@themisdb/cluster';
import { idOfReference } from '@themisdb/database';
import {
  collectionUuidNamespace,
  defaultNamespace,
  looksLikeUrn,
  parseUrn,
  splitEntityId,
  themisError,
  uuidOfKey,
} from '@themisdb/protocol';
import { tokenText } from '@themisdb/sharding';
import type { ServerConfig } from '../config/server-config.ts';
import type { CertificateFolder } from '../env/certificate-folder.ts';
import { pass, refuse } from '../http/forwarding/pass.ts';
import type { Carrier } from '../http/wire/carrier.ts';
import { HostGuard } from '../http/wire/host-guard.ts';
import { jsonType } from '../http/wire/media-type.ts';
import type { RoutingTable } from './routing-table.ts';

export interface RouterParts {
  readonly env: Env;
  readonly config: ServerConfig;
  readonly nodes: ClusterNodes;
  readonly certificates: CertificateFolder | undefined;
  readonly tokenOf: (uuid: string) => bigint;
}

const refreshMs = 1000;
const refreshMsMax = 2000;
const retryMs = 50;

/**
 * A node that keeps nothing. It passes a request for one entity to the leader of its shard, and others to the nodes in
 * turn. The node that gets a request finds out who sent it, and what he may do.
 */
export class RouterNode {
  readonly #parts: RouterParts;
  readonly #guard: HostGuard;
  #table: RoutingTable = { nodes: [], ready: [], ranges: [], revoked: [] };
  readonly #revoked = new Set<string>();
  #turn = 0;
  #refreshes = 0;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: RouterParts) {
    const { config, certificates } = parts;
    this.#parts = parts;
    this.#guard = new HostGuard([...config.hosts, ...(certificates?.current.hosts ?? [])]);
    if (certificates !== undefined)
      certificates.isRevokedByOrder = (serial) => this.#revoked.has(serial);
    void this.#refresh();
  }

  /** Never rejects. */
  async handle(carrier: Carrier): Promise<void> {
    try {
      this.#guard.check(carrier.headers.host, undefined);
    } catch (error) {
      return refuse(this.#parts, carrier, error);
    }
    const [path] = carrier.url.split('?', 1) as [string];
    if (path === '/livez' || path === '/startupz') return sendHealth(carrier, true);
    if (path === '/readyz')
      return sendHealth(carrier, this.#connected(this.#table.ready).length > 0);
    const duplex: ShardChannel['duplex'] = (...call) => this.#send(carrier, path, call);
    await pass({ ...this.#parts, channel: { duplex } }, carrier);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Tries other nodes as long as the request certainly had no effect. NO_LEADER, UNKNOWN_OUTCOME. */
  async #send(
    carrier: Carrier,
    path: string,
    call: Parameters<ShardChannel['duplex']>,
  ): ReturnType<ShardChannel['duplex']> {
    const { env, nodes, config } = this.#parts;
    const endMs = env.clock.monotonicMs() + config.cluster.leaderWaitMs;
    const uuid = uuidOfPath(
      path,
      String(carrier.headers['x-themis-namespace'] ?? defaultNamespace),
    );
    do {
      const node = this.#choose(uuid);
      try {
        if (node !== undefined) return await nodes.peerOf(node)!.duplex(...call);
      } catch (error) {
        if (!hasCode(error, 'CONNECTION_FAILED', 'NOT_LEADER')) throw error;
        if (carrier.method !== 'GET' && mayHaveTakenEffect(error)) throw unknownOutcome(error);
        // A part of a streamed body may have been read, and cannot be sent again.
        if (hasCode(error, 'NOT_LEADER') && carrier.method !== 'GET') throw error;
      }
      await env.timers.sleep(retryMs);
    } while (env.clock.monotonicMs() < endMs && !carrier.isGone);
    throw themisError('NO_LEADER', {
      message: `this router reaches no node of the cluster ${config.cluster.id}: are those in cluster.peers running, and do they accept this router?`,
    });
  }

  #choose(uuid: string | undefined): number | undefined {
    const { ready, ranges, nodes } = this.#table;
    const best = this.#connected(ready);
    // While one shard has no leader no node is ready, and all of them still serve the other shards.
    const usable = best.length > 0 ? best : this.#connected(nodes.map(({ id }) => id));
    const token = uuid && tokenText(this.#parts.tokenOf(uuid));
    const leader = token && ranges.findLast(({ first }) => first <= token)?.leader;
    return leader && usable.includes(leader) ? leader : usable[this.#turn++ % usable.length];
  }

  #connected(ids: readonly number[]): readonly number[] {
    return ids.filter((id) => this.#parts.nodes.peerOf(id)?.state === 'up');
  }

  async #refresh(): Promise<void> {
    const { env, nodes } = this.#parts;
    const connected = this.#connected(nodes.ids);
    const peer = nodes.peerOf(connected[this.#refreshes++ % connected.length] ?? 0);
    try {
      const body = await peer?.call('routes', emptyBytes, { deadlineMs: refreshMsMax });
      if (body !== undefined && !this.#isClosed)
        this.#learn(JSON.parse(utf8Decode(body)) as RoutingTable);
    } catch (error) {
      // The next round asks another node.
      if (!isThemisError(error)) throw error;
    }
    const delayMs = this.#table.nodes.length === 0 ? retryMs : refreshMs;
    if (!this.#isClosed) this.#timer = env.timers.after(delayMs, () => void this.#refresh());
  }

  #learn(table: RoutingTable): void {
    // A node that was removed, or is still to be added, knows no members.
    if (table.nodes.length === 0) return;
    this.#table = table;
    this.#parts.nodes.setRegistered(table.nodes);
    for (const serial of table.revoked) this.#revoked.add(serial);
    this.#parts.certificates?.endInvalid();
  }
}

/** Undefined unless the path names an entity. The node that gets the request says what is wrong with it. */
function uuidOfPath(path: string, namespace: string): string | undefined {
  const encoded = /^\/entit(?:y|ies)\/(.+)$/.exec(path)?.[1];
  if (encoded === undefined) return undefined;
  try {
    const reference = decodeURIComponent(encoded);
    if (looksLikeUrn(reference)) return parseUrn(reference).uuid;
    const id = splitEntityId(idOfReference(reference));
    return id && uuidOfKey(collectionUuidNamespace(namespace, id.collection), id.key);
  } catch {
    return undefined;
  }
}

function sendHealth(carrier: Carrier, isWell: boolean): void {
  const body = `${JSON.stringify({ status: isWell ? 'ok' : 'no-leader', is_router: true })}\n`;
  carrier.send(
    isWell ? 200 : 503,
    ['content-type', jsonType, 'content-length', String(body.length)],
    body,
  );
}
