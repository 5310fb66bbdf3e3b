import {
  emptyBytes,
  hasCode,
  isThemisError,
  utf8Decode,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import {
  mayHaveTakenEffect,
  unknownOutcome,
  type ClusterNodes,
  type Readiness,
} from '@themisdb/cluster';
import { idOfReference } from '@themisdb/database';
import {
  uuidNamespaceOf,
  defaultNamespace,
  looksLikeUrn,
  parseUrn,
  splitEntityId,
  themisError,
} from '@themisdb/protocol';
import {
  rangesOfHome,
  tokenOf,
  tokenOfShardKey,
  tokenText,
  uuidOfKey,
  wholeHome,
} from '@themisdb/sharding';
import type { ServerConfig } from '../../config/server-config.ts';
import type { PostgresSocket } from '../../contract/sql-connections.ts';
import type { CertificateFolder } from '../../env/certificate-folder.ts';
import { proxyRequest, respondWithError } from '../../http/forwarding/proxy.ts';
import type { RequestTransport } from '../../http/transport/request-transport.ts';
import { HostGuard } from '../../http/transport/host-guard.ts';
import { jsonType } from '../../http/transport/media-type.ts';
import type { RoutingTable } from '../../node/routing-table.ts';
import { openTunnel } from '../../node/postgres-tunnel.ts';

export interface RouterDeps {
  readonly env: Env;
  readonly config: ServerConfig;
  readonly nodes: ClusterNodes;
  readonly certificates: CertificateFolder | undefined;
  /** Aborted when the router begins to stop. */
  readonly stopping: AbortSignal;
}

const refreshMs = 1000;
const refreshMsMax = 2000;
const retryMs = 50;

/**
 * A stateless node that proxies requests. A request for one entity goes to the leader of its shard;
 * other requests are distributed round-robin. The receiving node authenticates and authorizes the
 * request.
 */
export class RouterNode {
  /** Set while the router still serves, but wants no new clients. */
  isStopping = false;
  readonly #deps: RouterDeps;
  readonly #guard: HostGuard;
  #table: RoutingTable = { nodes: [], ready: [], ranges: [], revoked: [] };
  readonly #revoked = new Set<string>();
  /** The collections that responses have shown to have a shard key, as `namespace/collection`. */
  readonly #withShardKey = new Set<string>();
  /** The ring token of each table that is known to be whole. */
  readonly #whole = new Map<string, string>();
  /** The namespaces that are known to be co-located. */
  readonly #colocated = new Set<string>();
  #roundRobin = 0;
  #refreshes = 0;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: RouterDeps) {
    const { config, certificates } = deps;
    this.#deps = deps;
    this.#guard = new HostGuard([...config.hosts, ...(certificates?.current.hosts ?? [])]);
    if (certificates !== undefined)
      certificates.isRevokedByCluster = (serial) => this.#revoked.has(serial);
    void this.#refresh();
  }

  /** Serves one request. Never rejects. */
  async handle(transport: RequestTransport): Promise<void> {
    try {
      this.#guard.check(transport.headers.host, undefined);
    } catch (error) {
      return respondWithError(this.#deps, transport, error);
    }
    const [path] = transport.url.split('?', 1) as [string];
    if (path === '/livez' || path === '/startupz') return sendHealth(transport, 'ok');
    if (path === '/readyz' || path === '/health') return sendHealth(transport, this.#readiness);
    const duplex: ShardChannel['duplex'] = (...call) => this.#send(transport, path, call);
    await proxyRequest(
      { ...this.#deps, channel: { duplex }, onHeaders: this.#learnRule },
      transport,
    );
  }

  get #readiness(): Readiness {
    if (this.isStopping) return 'stopping';
    return this.#connected(this.#table.ready).length > 0 ? 'ok' : 'no-leader';
  }

  /** Passes a PostgreSQL client to a node, with which it stays. */
  accept(client: PostgresSocket): void {
    void openTunnel(this.#deps, client, async (...call) => {
      const node = this.#choose(undefined);
      if (node !== undefined) return await this.#deps.nodes.peerOf(node)!.duplex(...call);
      throw themisError('NO_LEADER', { message: 'this router reaches no node of its cluster' });
    });
  }

  readonly #learnRule = (fields: readonly string[]): void => {
    const at = fields.indexOf('x-themis-placement');
    if (at % 2 !== 0) return;
    const [name, rule] = fields[at + 1]!.split('=') as [string, string];
    if (rule === 'colocated') return void this.#colocated.add(name);
    this.#colocated.delete(name.split('/')[0]!);
    if (rule.startsWith('whole@')) this.#whole.set(name, rule.split('@')[1]!);
    else this.#whole.delete(name);
    if (rule === 'shard-key') this.#withShardKey.add(name);
    else this.#withShardKey.delete(name);
  };

  /** Every node reads the whole tables of shard 1, so those reads are spread like any others. */
  #tokenOfWhole(name: string, method: string): string | undefined {
    const token = this.#whole.get(name);
    return method === 'GET' && token === wholeToken ? undefined : token;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /**
   * Sends a request to a node, and retries on other nodes as long as the request certainly had no effect.
   *
   * @throws NO_LEADER, UNKNOWN_OUTCOME
   */
  async #send(
    transport: RequestTransport,
    path: string,
    call: Parameters<ShardChannel['duplex']>,
  ): ReturnType<ShardChannel['duplex']> {
    const { env, nodes, config } = this.#deps;
    const endMs = env.clock.monotonicMs() + config.cluster.leaderWaitMs;
    const namespace = String(transport.headers['x-themis-namespace'] ?? defaultNamespace);
    const token = this.#colocated.has(namespace)
      ? tokenText(tokenOfShardKey(namespace))
      : tokenOfPath(path, namespace, this.#withShardKey, (name) =>
          this.#tokenOfWhole(name, transport.method),
        );
    do {
      const node = this.#choose(token);
      try {
        if (node !== undefined) return await nodes.peerOf(node)!.duplex(...call);
      } catch (error) {
        if (!hasCode(error, 'CONNECTION_FAILED', 'NOT_LEADER')) throw error;
        if (transport.method !== 'GET' && mayHaveTakenEffect(error)) throw unknownOutcome(error);
        // Part of a streamed body may already be consumed, so the request cannot be resent.
        if (hasCode(error, 'NOT_LEADER') && transport.method !== 'GET') throw error;
      }
      await env.timers.sleep(retryMs);
    } while (env.clock.monotonicMs() < endMs && !transport.isDisconnected);
    throw themisError('NO_LEADER', {
      message: `this router reaches no node of the cluster ${config.cluster.id}: are those in cluster.peers running, and do they accept this router? If the cluster was recreated, restart the router`,
    });
  }

  #choose(token: string | undefined): number | undefined {
    const { ready, ranges, nodes } = this.#table;
    const best = this.#connected(ready);
    // Fall back to any connected node. All nodes report that they are not ready while one shard has no
    // leader, but they can still serve the other shards.
    const usable = best.length > 0 ? best : this.#connected(nodes.map(({ id }) => id));

    const leader = token && ranges.findLast(({ first }) => first <= token)?.leader;
    return leader && usable.includes(leader) ? leader : usable[this.#roundRobin++ % usable.length];
  }

  #connected(ids: readonly number[]): readonly number[] {
    return ids.filter((id) => this.#deps.nodes.peerOf(id)?.state === 'up');
  }

  async #refresh(): Promise<void> {
    const { env, nodes } = this.#deps;
    const connected = this.#connected(nodes.ids);
    const peer = nodes.peerOf(connected[this.#refreshes++ % connected.length] ?? 0);
    try {
      const body = await peer?.call('routes', emptyBytes, { deadlineMs: refreshMsMax });
      if (body !== undefined && !this.#isClosed)
        this.#applyTable(JSON.parse(utf8Decode(body)) as RoutingTable);
    } catch (error) {
      // The next refresh asks another node.
      if (!isThemisError(error)) throw error;
    }
    const delayMs = this.#table.nodes.length === 0 ? retryMs : refreshMs;
    if (!this.#isClosed) this.#timer = env.timers.after(delayMs, () => void this.#refresh());
  }

  #applyTable(table: RoutingTable): void {
    // A node that was removed or has not joined yet returns an empty table.
    if (table.nodes.length === 0) return;
    const { nodes } = this.#deps;
    if (table.uuid !== (nodes.clusterUuid ?? table.uuid)) return;
    // A single node that is left of an earlier cluster is never ready.
    if (table.uuid !== undefined && table.ready.length > 0) void nodes.stayWith(table.uuid);
    this.#table = table;
    nodes.setRegistered(table.nodes);
    for (const serial of table.revoked) this.#revoked.add(serial);
    this.#deps.certificates?.endInvalid();
  }
}

/**
 * If a URL path names an entity, returns the entity's position on the hash ring. An invalid path is not
 * rejected here, but by the node that receives the request.
 */
function tokenOfPath(
  path: string,
  namespace: string,
  withShardKey: ReadonlySet<string>,
  tokenOfWhole: (name: string) => string | undefined,
): string | undefined {
  const encoded = /^\/entit(?:y|ies)\/(.+)$/.exec(path)?.[1];
  if (encoded === undefined) return undefined;
  try {
    const reference = decodeURIComponent(encoded);
    const id = looksLikeUrn(reference)
      ? parseUrn(reference)
      : splitEntityId(idOfReference(reference));
    if (id === undefined) return undefined;
    const whole = tokenOfWhole(`${namespace}/${id.collection}`);
    if (whole !== undefined) return whole;
    const placement = {
      uuidNamespace: uuidNamespaceOf(namespace),
      // The position depends only on whether the collection has a shard key, so any attribute name will do.
      shardKey: withShardKey.has(`${namespace}/${id.collection}`) ? '' : undefined,
    };
    return tokenText(tokenOf(placement, 'uuid' in id ? id.uuid : uuidOfKey(placement, id.key)));
  } catch {
    return undefined;
  }
}

const wholeToken = tokenText(rangesOfHome(wholeHome)[0]!.start);

function sendHealth(transport: RequestTransport, status: Readiness): void {
  const body = `${JSON.stringify({ status, is_router: true })}\n`;
  transport.send(
    status === 'ok' ? 200 : 503,
    ['content-type', jsonType, 'content-length', String(body.length)],
    body,
  );
}
