import type { CallContext, ChannelHandlers, PeerIdentity } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';

/** The record of a node that an operator has declared lost. Refusals to that node carry it in `details.lost`. */
export interface LostNode {
  /** The node's replica id in shard 1 at that time. A node that is added again gets a higher one. */
  readonly replicaId: number;
  /** The operator's signed request, or an empty text without certificates. */
  readonly proof: string;
  /** Whether the node has been removed from the cluster, so that a new node may take its number. */
  readonly isRemoved: boolean;
}

/**
 * Wraps handlers so that they serve only the peers that `mayCall` accepts. A call from any other peer
 * fails as if it had never been sent, so that the peer can retry: it may be a new member whose admission
 * this node has not applied yet. One-way messages from such peers are dropped.
 */
export function admitting(
  { call, stream, duplex, message }: ChannelHandlers,
  mayCall: (peer: PeerIdentity, operation: string) => boolean,
  lostOf: (node: number) => LostNode | undefined = () => undefined,
): ChannelHandlers {
  const check = ({ peer }: CallContext, operation: string): void => {
    if (!mayCall(peer, operation)) throw notAdmitted(peer, lostOf(peer.nodeId));
  };
  return {
    call: wrapped(call, (handle, name) => (body, context) => {
      check(context, name);
      return handle(body, context);
    }),
    stream: wrapped(stream, (handle, name) => (body, context) => {
      check(context, name);
      return handle(body, context);
    }),
    duplex: wrapped(duplex, (handle, name) => (head, chunks, context) => {
      check(context, name);
      return handle(head, chunks, context);
    }),
    message: wrapped(message, (handle, name) => (body, peer) => {
      if (mayCall(peer, name)) handle(body, peer);
    }),
  };
}

function wrapped<Handler>(
  handlers: Readonly<Record<string, Handler>> | undefined,
  wrap: (handle: Handler, name: string) => Handler,
): Record<string, Handler> {
  return Object.fromEntries(
    Object.entries(handlers ?? {}).map(([name, handle]) => [name, wrap(handle, name)]),
  );
}

function notAdmitted({ nodeId, role }: PeerIdentity, lost: LostNode | undefined): Error {
  return themisError('CONNECTION_FAILED', {
    message:
      role === 'router'
        ? `router ${nodeId} may only pass on requests, and in a secured cluster needs a certificate with the role router`
        : `node ${nodeId} is not a member of the cluster: add it with themisdb node add ${nodeId}`,
    details: {
      sent: false,
      isNotAdmitted: true,
      ...(lost === undefined ? {} : { lost }),
    },
  });
}
