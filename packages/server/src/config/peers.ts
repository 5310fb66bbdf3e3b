import { isObject, suggest, type Value } from '@themisdb/base';
import { localityFields, type NodeAddress } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { isUrl } from './external-urls.ts';

const uniqueFields = ['id', 'address', 'url'] as const;
const fields = [...uniqueFields, ...localityFields] as const;

/**
 * Reads the peers from a list of objects (files) or from the short form (flags and variables). Throws
 * CONFIG_INVALID.
 */
export function readPeers(given: unknown, where: () => string): readonly NodeAddress[] {
  const list = typeof given === 'string' ? fromShortForm(given) : given;
  if (!Array.isArray(list)) {
    throw refused(where, 'it must be a list of objects with id, address and url');
  }
  const peers = list.map((item, n) => readPeer(item as Value, () => `${where()}, item ${n + 1}`));
  for (const field of uniqueFields) mustDiffer(peers, field, where);
  return peers;
}

/** Parses the short form of the peer list, such as `2=127.0.0.1:7002=http://127.0.0.1:8002,3=…`. */
function fromShortForm(text: string): unknown[] {
  if (text.trim() === '') return [];
  return text.split(',').map((item) => {
    const [id, address, ...url] = item.trim().split('=');
    return { id: Number(id), address, url: url.join('=') };
  });
}

function readPeer(item: Value, where: () => string): NodeAddress {
  if (!isObject(item)) throw refused(where, 'it must be an object with id, address and url');
  for (const name of Object.keys(item)) {
    if ((fields as readonly string[]).includes(name)) continue;
    const hint = suggest(name, fields);
    const end = hint === undefined ? '' : `; did you mean ${hint}?`;
    throw refused(where, `${name} is unknown${end}`);
  }
  const { id, address, url } = item;
  if (!Number.isSafeInteger(id) || (id as number) < 1) {
    throw refused(where, 'id must be a whole number from 1');
  }
  if (typeof address !== 'string' || !isAddress(address)) {
    throw refused(where, 'address must be host:port');
  }
  if (typeof url !== 'string' || !isUrl(url)) {
    throw refused(where, 'url must be http://host:port');
  }
  const locality: Record<string, string> = {};
  for (const field of localityFields) {
    const name = item[field];
    if (typeof name === 'string' || typeof name === 'number') locality[field] = String(name);
    else if (name !== undefined) throw refused(where, `${field} must be a name`);
  }
  return { id: id as number, address, url: new URL(url).origin, ...locality };
}

/** Whether the text has the form `host:port`, or `[address]:port` for IPv6. */
export function isAddress(text: string): boolean {
  const port = /^(?:\[[0-9a-f:.]+\]|[\w.-]+):(\d{1,5})$/i.exec(text)?.[1];
  return port !== undefined && Number(port) <= 65_535;
}

function mustDiffer(
  peers: readonly NodeAddress[],
  field: keyof NodeAddress,
  where: () => string,
): void {
  const seen = new Set<unknown>();
  for (const peer of peers) {
    if (seen.has(peer[field])) throw refused(where, `${field} ${peer[field]} is listed twice`);
    seen.add(peer[field]);
  }
}

function refused(where: () => string, why: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `${where()}: ${why}`,
    details: { source: where() },
  });
}
