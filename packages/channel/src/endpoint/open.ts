import { clusterVersions, type Env, type NetworkConnection } from '@themisdb/base';
import { ByteLink } from '../transport/byte-link.ts';
import { ChannelEnd, type ChannelEndOptions, type ChannelEnv } from './channel-end.ts';
import type { ChannelHandlers, PeerIdentity, ShardChannel } from '../contract.ts';
import { makeLimits, type ChannelLimits } from '../limits.ts';
import { servedOperations } from '../operations.ts';
import { FrameFault } from '../wire/faults.ts';
import type { Hello } from '../wire/hello.ts';

export interface ChannelOptions {
  /** A peer is refused unless it supports the active cluster version or a later one that this build knows. */
  readonly env: ChannelEnv & Pick<Env, 'clusterVersion'>;
  /** The only version that this side speaks, in place of the cluster versions. */
  readonly version?: number;
  /** The identity of this side. A peer from another cluster is refused. */
  readonly identity: PeerIdentity;
  /** The operations that this side serves. */
  readonly handlers?: ChannelHandlers;
  readonly limits?: Partial<ChannelLimits>;
  /** The node expected at the other end; any other is refused. */
  readonly expectNodeId?: number | undefined;
  /**
   * Called when a handler throws anything but a ThemisError, after the error was logged. The
   * process may decide to exit.
   */
  readonly onBug?: (error: unknown) => void;
}

/**
 * Opens a channel on an outgoing or accepted connection that has not been started yet. Resolves when the
 * peer's hello has arrived.
 *
 * @throws PROTOCOL_ERROR if one side refuses the other. `details.reason` says why, and `details.by` is
 * `us` or `peer`.
 * @throws CONNECTION_FAILED if the connection breaks.
 * @example
 * const channel = await openChannel(await network.connect('db2:7000'), { env, identity });
 * const response = await channel.call('status', body, { deadlineMs: 300 });
 */
export function openChannel(
  connection: NetworkConnection,
  options: ChannelOptions,
): Promise<ShardChannel> {
  const limit = connection.provenNode?.limit;
  const settings = settingsOf(options, limit?.operations);
  return new Promise((resolve, reject) => {
    new ByteLink(connection, {
      env: options.env,
      limits: settings.limits,
      hello: helloOf(options, settings),
      welcome(hello, link) {
        mustBeExpected(hello, options);
        mustMatchCertificate(hello, connection, options);
        const identity = { ...hello.identity, ...(limit && { capabilities: limit.capabilities }) };
        const channel = new ChannelEnd(link, { ...hello, identity }, settings);
        resolve(channel);
        return channel;
      },
      refused: reject,
    });
  });
}

function settingsOf(
  { env, handlers = {}, limits, onBug }: ChannelOptions,
  only?: readonly string[],
): ChannelEndOptions {
  return {
    env: { clock: env.clock, timers: env.timers, log: env.log },
    limits: makeLimits(limits),
    served: servedOperations(handlers).filter(({ name }) => only?.includes(name) ?? true),
    onBug: onBug ?? (() => {}),
  };
}

function helloOf(
  { identity, env, version }: ChannelOptions,
  { limits, served }: ChannelEndOptions,
): Hello {
  const { frameBytesMax, messageBytesMax, windowBytes, callsMax } = limits;
  return {
    // A folder that waits for its migration is still below `oldest`.
    versionMin: version ?? Math.max(env.clusterVersion?.active ?? 0, clusterVersions.oldest),
    versionMax: version ?? clusterVersions.newest,
    identity,
    frameBytesMax,
    messageBytesMax,
    windowBytes,
    callsMax,
    operations: served.map(({ kind, name }) => ({ kind, name })),
  };
}

/** Rejects a peer whose hello claims a node id or role that its certificate does not allow. */
function mustMatchCertificate(
  { identity }: Hello,
  { provenNode }: NetworkConnection,
  { expectNodeId }: ChannelOptions,
): void {
  if (provenNode === undefined) return;
  const { clusterId, nodeId, limit } = provenNode;
  if (limit !== undefined && (identity.role !== limit.role || expectNodeId !== undefined))
    throw new FrameFault(
      'wrong-node',
      `node ${nodeId} has the certificate of a ${limit.role}, and cannot be a member`,
    );
  if (identity.clusterId === clusterId && identity.nodeId === nodeId) return;
  const message = `node ${identity.nodeId} of ${identity.clusterId} has the certificate of node ${nodeId} of ${clusterId}`;
  throw new FrameFault('wrong-node', message);
}

function mustBeExpected({ identity }: Hello, options: ChannelOptions): void {
  const { clusterId, clusterUuid } = options.identity;
  if (identity.clusterId !== clusterId) {
    const message = `expected cluster ${clusterId}, got ${identity.clusterId}`;
    throw new FrameFault('wrong-cluster', message);
  }
  const theirs = identity.clusterUuid;
  if (theirs !== undefined && clusterUuid !== undefined && theirs !== clusterUuid) {
    const message = `node ${identity.nodeId} has the data of another cluster named ${clusterId} (${theirs}, not ${clusterUuid})`;
    throw new FrameFault('wrong-identity', message);
  }
  const { expectNodeId } = options;
  if (expectNodeId === undefined || expectNodeId === identity.nodeId) return;
  const message = `node ${identity.nodeId} responded where node ${expectNodeId} was expected`;
  throw new FrameFault('wrong-node', message);
}
