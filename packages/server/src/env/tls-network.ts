import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { Network, ProvenNode } from '@themisdb/base';
import { nodeProfileError, nodeProfile } from '@themisdb/pki';
import type { CertificateFolder } from './certificate-folder.ts';
import { networkOver, socketOptions } from './node-network.ts';

const handshakeTimeoutMs = 10_000;
/**
 * The operations that a router may call. It receives no Raft messages or snapshots, and reaches shards
 * only by proxying requests.
 */
const routerOperations = ['routes', 'request'];
/** All that a node sends to a peer whose certificate was revoked. No message of a channel begins like this. */
const revocationNotice = Buffer.from('your certificate was revoked\n');

/**
 * Creates the network of a secured cluster: mutual TLS 1.3 with node certificates. Any other peer is
 * disconnected before its data is read.
 */
export function makeTlsNetwork(certificates: CertificateFolder): Network {
  const ofRevokedPeers = new WeakSet<Socket>();
  return networkOver({
    makeServer(onSocket) {
      const server = createServer({
        ...socketOptions,
        ...certificates.current.context,
        requestCert: true,
        rejectUnauthorized: true,
        handshakeTimeout: handshakeTimeoutMs,
      });
      certificates.onChange(({ context }) => server.setSecureContext(context));
      server.on('secureConnection', onSocket);
      server.on('tlsClientError', (_, socket) => {
        certificates.onHandshake(socket, undefined);
        socket.destroy();
      });
      return server;
    },
    connect: (endpoint) =>
      connect({
        ...socketOptions,
        ...certificates.current.context,
        ...endpoint,
        // The issuer and node ID are verified instead of the host name.
        checkServerIdentity: () => undefined,
      }),
    connectEvent: 'secureConnect',
    prove(socket) {
      // A client's socket gives its peer's certificate only once.
      const certificate = (socket as TLSSocket).getPeerX509Certificate();
      const isRevoked =
        certificate !== undefined && certificates.isRevoked(certificate.serialNumber);
      if (isRevoked) ofRevokedPeers.add(socket);
      const node =
        certificate && !isRevoked ? nodeOf(socket, certificate, certificates) : undefined;
      certificates.onHandshake(socket, node && `node ${node.nodeId}`);
      if (node !== undefined && node.limit === undefined) watchForNotice(socket, certificates);
      return node;
    },
    refuse(socket) {
      socket.on('error', () => undefined);
      if (!ofRevokedPeers.has(socket)) return void socket.destroy();
      // Closing with unread data would reset the connection, and discard the notice.
      socket.resume().end(revocationNotice);
      setTimeout(() => socket.destroy(), handshakeTimeoutMs).unref();
    },
  });
}

/** Unlike `on`, `prependOnceListener` does not start the reading, which is up to the channel. */
function watchForNotice(socket: Socket, certificates: CertificateFolder): void {
  const serial = (socket as TLSSocket).getX509Certificate()!.serialNumber;
  socket.prependOnceListener('data', (bytes: Buffer) => {
    if (!revocationNotice.equals(bytes)) return;
    socket.destroy();
    certificates.onOwnRevocation(serial);
  });
}

/**
 * Returns the node identified by the peer's certificate; undefined if it does not belong to this
 * cluster.
 */
function nodeOf(
  socket: Socket,
  certificate: X509Certificate,
  certificates: CertificateFolder,
): ProvenNode | undefined {
  const identity = certificates.current.identify(certificate);
  if (identity?.kind !== 'node' || nodeProfileError(identity) !== undefined) return undefined;
  certificates.watch(socket, certificate);
  const nodeId = Number(identity.name);
  const { role, capabilities = nodeProfile.capabilities } = identity;
  if (role !== 'router') certificates.members.set(nodeId, identity);
  return {
    clusterId: identity.cluster,
    nodeId,
    ...(role === 'router' ? { limit: { role, capabilities, operations: routerOperations } } : {}),
  };
}
