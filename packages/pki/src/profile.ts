import type { X509Certificate } from 'node:crypto';
import type { Extension } from '@peculiar/asn1-x509';
import type { Utf8String } from 'asn1js';
import { extension, libraries } from './asn1.ts';
import { MalformedDer, readContent, readOid, readSequence, unlessMalformed } from './der-reader.ts';

/**
 * The restrictions in ThemisDB's own certificate extensions. An absent extension imposes no restriction.
 */
export interface Profile {
  /** The shards that a node may hold. */
  readonly shards?: readonly string[] | undefined;
  readonly datacenter?: string | undefined;
  /**
   * The first and last position on the hash ring for which a node may store data, each as 16 hexadecimal
   * digits.
   */
  readonly tokenRangeStart?: string | undefined;
  readonly tokenRangeEnd?: string | undefined;
  readonly capabilities?: readonly string[] | undefined;
  readonly role?: string | undefined;
}

export const nodeProfile = { role: 'node', capabilities: ['read', 'write', 'replicate'] } as const;

/** `primary` and `replica` are synonyms of `node`, because elections decide which node leads. */
const nodeRoles = ['node', 'router', 'manager', 'primary', 'replica'];

/** Returns the number in `shard-002` or `shard_002`, or NaN for any other text. */
export function shardNumberOf(name: string): number {
  return Number(/^shard[-_]0*([1-9]\d{0,3})$/.exec(name)?.[1]);
}

/**
 * Returns the reason why a node cannot run with this profile, if any. An unrecognized restriction is an
 * error.
 */
export function nodeProfileError(profile: Profile): string | undefined {
  const {
    role = 'node',
    capabilities,
    shards,
    tokenRangeStart: first,
    tokenRangeEnd: last,
  } = profile;
  if (!nodeRoles.includes(role)) return `its role is ${role}; allowed: ${nodeRoles.join(', ')}`;
  // Any member may become the leader, so it needs to read, write and replicate.
  const needed = role === 'router' ? ['read'] : nodeProfile.capabilities;
  const missing = needed.find((one) => capabilities?.includes(one) === false);
  if (missing !== undefined)
    return `it lacks the capability ${missing}, which the role ${role} needs`;
  const odd = shards?.find((name) => Number.isNaN(shardNumberOf(name)));
  if (odd !== undefined)
    return `it names the shard ${JSON.stringify(odd)}; shards are named like shard-002`;
  return first && last && first > last ? 'its range of tokens ends before it begins' : undefined;
}

/**
 * The private enterprise number reserved for documentation (RFC 5612), used until the project has its
 * own.
 */
const arc = '1.3.6.1.4.1.32473.7';

interface Codec {
  write(value: never): object;
  read(bytes: Buffer): string | string[];
}

const readText = (bytes: Buffer): string => readContent(bytes, 0x0c).toString();
const writeText = (value: string): Utf8String => new (libraries().asn1.Utf8String)({ value });
const text: Codec = { write: writeText, read: readText };
const texts: Codec = {
  write: (values: readonly string[]) =>
    new (libraries().asn1.Sequence)({ value: values.map(writeText) }),
  read: (bytes) => readSequence(bytes).map(({ whole }) => readText(whole)),
};
const token: Codec = {
  write: (digits: string) => new (libraries().schema.OctetString)(Buffer.from(digits, 'hex')),
  read(bytes) {
    const content = readContent(bytes, 0x04);
    if (content.length !== 8) throw new MalformedDer('a token has 8 bytes');
    return content.toString('hex');
  },
};

const fields: readonly (readonly [keyof Profile, string, Codec])[] = [
  ['shards', `${arc}.1`, texts],
  ['datacenter', `${arc}.2`, text],
  ['tokenRangeStart', `${arc}.3`, token],
  ['tokenRangeEnd', `${arc}.4`, token],
  ['capabilities', `${arc}.5`, texts],
  ['role', `${arc}.6`, text],
];

const keyUsage = '2.5.29.15';
const alternativeNames = '2.5.29.17';
const basicConstraints = '2.5.29.19';
const extendedKeyUsage = '2.5.29.37';
const mayBeCritical = [keyUsage, alternativeNames, basicConstraints, extendedKeyUsage];

export function profileExtensions(profile: Profile): Extension[] {
  return fields
    .filter(([name]) => profile[name] !== undefined)
    .map(([name, id, codec]) => extension(id, codec.write(profile[name] as never)));
}

/**
 * Reads the URIs and profile of a leaf certificate. Returns undefined if it is a CA certificate, cannot
 * sign, or has extensions that are malformed, duplicated, or critical and unknown.
 */
export function readLeaf(
  certificate: X509Certificate,
): { readonly uris: readonly string[]; readonly profile: Profile } | undefined {
  return unlessMalformed(() => {
    const extensions = extensionsOf(certificate);
    if (!isLeaf(extensions)) return undefined;
    const names = readSequence(extensions.get(alternativeNames));
    const present = fields.flatMap(([name, id, codec]) => {
      const bytes = extensions.get(id);
      return bytes === undefined ? [] : [[name, codec.read(bytes)]];
    });
    return {
      uris: names.filter(({ tag }) => tag === 0x86).map(({ content }) => content.toString()),
      profile: Object.fromEntries(present) as Profile,
    };
  });
}

function isLeaf(extensions: ReadonlyMap<string, Buffer>): boolean {
  const [constraints, usage] = [extensions.get(basicConstraints), extensions.get(keyUsage)];
  if (constraints !== undefined && readSequence(constraints)[0]?.content[0]) return false;
  // digitalSignature is set; keyCertSign and cRLSign are not.
  return usage === undefined || ((readContent(usage, 0x03)[1] ?? 0) & 0b1000_0110) === 0b1000_0000;
}

function extensionsOf({ raw }: X509Certificate): Map<string, Buffer> {
  const body = readSequence(readSequence(raw)[0]?.whole);
  const out = new Map<string, Buffer>();
  for (const { whole } of readSequence(body.find(({ tag }) => tag === 0xa3)?.content)) {
    const parts = readSequence(whole);
    const id = readOid(parts[0]?.whole);
    const isCritical = parts.length === 3 && parts[1]!.content[0] !== 0;
    if (out.has(id)) throw new MalformedDer('an extension is duplicated');
    if (isCritical && !mayBeCritical.includes(id)) {
      throw new MalformedDer('a critical extension is unknown');
    }
    out.set(id, readContent(parts.at(-1)?.whole, 0x04));
  }
  return out;
}
