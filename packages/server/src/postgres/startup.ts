/** The first exchange of a connection, which a router performs too. */
import { createHash, type X509Certificate } from 'node:crypto';
import { TLSSocket } from 'node:tls';
import type { Principal } from '@themisdb/database';
import { decodeStartup, protocolViolation, type StartupPacket } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import type { LocalClient } from '../contract/local-clients.ts';
import type { PostgresSocket } from '../contract/sql-connections.ts';
import type { Wire } from './wire.ts';

/** The time within which a client must log in. */
export const loginTimeoutMs = 30_000;

/** What the transport knows about a client. */
export interface ClientFacts {
  readonly address: string;
  /** The holder of the client certificate. */
  readonly principal?: Principal | undefined;
  /** The data of the channel binding `tls-server-end-point`, in base64. */
  readonly channelBinding?: string | undefined;
  /** The capabilities of the router through which the client has connected. */
  readonly via?: readonly string[] | undefined;
  readonly local?: LocalClient | undefined;
}

export function factsOf({ socket, principal }: PostgresSocket): ClientFacts {
  const certificate = socket instanceof TLSSocket ? socket.getX509Certificate() : undefined;
  return {
    address: socket.remoteAddress ?? '',
    principal,
    channelBinding: certificate && endPointHash(certificate),
  };
}

/** The DER encodings of the OIDs of ECDSA and RSA signatures, by their hash function. */
const signatureOids = {
  sha256: ['2a8648ce3d040302', '2a864886f70d01010b'],
  sha384: ['2a8648ce3d040303', '2a864886f70d01010c'],
  sha512: ['2a8648ce3d040304', '2a864886f70d01010d'],
};

/** Hashes a certificate with the function of its signature (RFC 5929). Some signatures, such as Ed25519, name none. */
function endPointHash({ raw }: X509Certificate): string | undefined {
  // The algorithm follows the version and the serial number.
  const head = raw.subarray(0, 64);
  const [name] =
    Object.entries(signatureOids).find(([, oids]) =>
      oids.some((oid) => head.includes(oid, 0, 'hex')),
    ) ?? [];
  return name && createHash(name).update(raw).digest('base64');
}

/**
 * Answers requests for encryption, and returns the packet that follows them. Returns undefined if the
 * connection has ended, or continues with TLS.
 */
export async function readStartup(
  wire: Wire,
  { startTls }: Pick<PostgresSocket, 'startTls'>,
): Promise<(StartupPacket & { readonly body: Uint8Array }) | undefined> {
  for (let requests = 0; requests <= 2; requests++) {
    const frame = await wire.read(true);
    if (frame === undefined) {
      wire.close();
      return undefined;
    }
    const packet = decodeStartup(frame);
    if (packet.type === 'startup' && startTls !== undefined)
      throw sqlError('28000', 'this server accepts only encrypted connections', {
        hint: 'Connect with sslmode=verify-full.',
      });
    if (packet.type === 'startup' || packet.type === 'cancel')
      return { ...packet, body: frame.body };
    // Such data would seem to have arrived encrypted.
    if (wire.reader.buffered > 0)
      throw protocolViolation('received unencrypted data after SSL request');
    if (packet.type === 'gss' || startTls === undefined) wire.answer('N');
    else {
      wire.answer('S');
      wire.detach();
      startTls();
      return undefined;
    }
  }
  throw protocolViolation('too many requests for encryption');
}
