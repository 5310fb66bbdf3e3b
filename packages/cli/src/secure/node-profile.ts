import { nodeProfileError, type Profile } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';

export interface LimitFlags {
  readonly role?: string;
  readonly shards?: string;
  readonly tokens?: string;
  readonly datacenter?: string;
  readonly capabilities?: readonly string[];
}

const routerCapabilities = ['read', 'write', 'admin'];

/** Converts the flags to the extensions of a node certificate. @throws INVALID_FIELD */
export function profileOf({
  role = 'node',
  shards,
  tokens,
  datacenter,
  capabilities = ['read', 'write'],
}: LimitFlags): Profile {
  const [, first, last] =
    /^(?:0x)?([\da-f]{1,16}):(?:0x)?([\da-f]{1,16})$/.exec(tokens?.toLowerCase() ?? '') ?? [];
  if (tokens !== undefined && first === undefined)
    throw refused(`--tokens ${tokens} is not a range such as 0000:7fff`);
  if (role !== 'node' && (shards ?? tokens) !== undefined)
    throw refused('--shards and --tokens apply only to the role node');
  const odd = capabilities.find((one) => role === 'router' && !routerCapabilities.includes(one));
  if (odd !== undefined)
    throw refused(`a router has no capability ${odd}; allowed: ${routerCapabilities.join(', ')}`);
  const profile = {
    role,
    datacenter,
    shards: shards?.split(','),
    tokenRangeStart: first?.padEnd(16, '0'),
    tokenRangeEnd: last?.padEnd(16, 'f'),
    ...(role === 'router' && { capabilities }),
  };
  const fault = nodeProfileError(profile);
  if (fault !== undefined) throw refused(fault);
  return profile;
}

function refused(why: string): Error {
  return themisError('INVALID_FIELD', { message: `cannot issue the certificate: ${why}` });
}
