import { isIP } from 'node:net';
import { themisError } from '@themisdb/protocol';

/** A node's host, client port and peer port. */
export interface NodePlace {
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
}

const portDefault = 8080;
/** The peer port is the client port minus this offset. */
export const peerPortOffset: number = 1000;

/** Parses `host` or `host:port`, with IPv6 addresses in brackets. @throws INVALID_FIELD */
export function placeOf(address: string): NodePlace {
  const match = /^(?:\[([0-9a-f:.]+)\]|([A-Za-z0-9.-]+))(?::(\d{1,5}))?$/i.exec(address);
  const port = Number(match?.[3] ?? portDefault);
  if (match !== null && port > peerPortOffset && port <= 65_535) {
    return { host: (match[1] ?? match[2])!, port, peerPort: port - peerPortOffset };
  }
  throw themisError('INVALID_FIELD', {
    message: `${JSON.stringify(address)} is not a host address such as 10.0.0.1, db1.example.org or 10.0.0.1:9090`,
  });
}

/** Formats `host:port` for use in addresses and URLs. */
export function withPort(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;
}

export function urlOfPlace({ host, port }: NodePlace): string {
  return `https://${withPort(host, port)}`;
}
