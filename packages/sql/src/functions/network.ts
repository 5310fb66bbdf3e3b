/** The network address functions and operators (manual, section 9.12). */
import type { Numeric, Value } from '@themisdb/base';
import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import { slow } from '../routines/definition.ts';
import { invalidParameter } from '../types/define.ts';
import { toInt8 } from '../types/integers.ts';
import {
  cidrText,
  hostMask,
  hostText,
  inetText,
  macText,
  networkOf,
  parseAddress,
  type Address,
} from '../types/network.ts';

const allBits = (address: Address): bigint => hostMask({ ...address, prefix: 0 });

function contains(outer: Address, inner: Address): boolean {
  return (
    outer.size === inner.size &&
    outer.prefix <= inner.prefix &&
    (outer.bits ^ inner.bits) <= hostMask(outer)
  );
}

function checkFamily(a: Address, b: Address): Address {
  if (a.size !== b.size) throw invalidParameter('cannot combine addresses from different families');
  return { ...a, prefix: Math.max(a.prefix, b.prefix) };
}

function moved(value: string, by: bigint): string {
  const address = parseAddress(value);
  const bits = address.bits + by;
  if (bits < 0n || bits > allBits(address)) throw sqlError('22003', 'result is out of range');
  return inetText({ ...address, bits });
}

function abbreviated(network: Address): string {
  const host = hostText(network);
  const shown =
    network.size === 32
      ? host.split('.', Math.ceil(network.prefix / 8) || 1).join('.')
      : host.split(':').length - 2 === Math.ceil(network.prefix / 16) && network.prefix > 16
        ? host.replace(/::$/, '')
        : host;
  return `${shown}/${network.prefix}`;
}

const ofAddresses: Readonly<Record<string, (a: Address, b: Address) => Value>> = {
  '<<(inet, inet) → bool': (a, b) => contains(b, a) && a.prefix > b.prefix,
  '<<=(inet, inet) → bool': (a, b) => contains(b, a),
  '>>(inet, inet) → bool': (a, b) => contains(a, b) && a.prefix < b.prefix,
  '>>=(inet, inet) → bool': contains,
  '&&(inet, inet) → bool': (a, b) => contains(a, b) || contains(b, a),
  '~(inet) → inet': (a) => inetText({ ...a, bits: a.bits ^ allBits(a) }),
  '&(inet, inet) → inet': (a, b) => inetText({ ...checkFamily(a, b), bits: a.bits & b.bits }),
  '|(inet, inet) → inet': (a, b) => inetText({ ...checkFamily(a, b), bits: a.bits | b.bits }),
  '-(inet, inet) → int8': (a, b) => toInt8(checkFamily(a, b).bits - b.bits),
  'abbrev(inet) → text': inetText,
  'abbrev(cidr) → text': abbreviated,
  'broadcast(inet) → inet': (a) => inetText({ ...a, bits: a.bits | hostMask(a) }),
  'family(inet) → int4': (a) => (a.size === 32 ? 4 : 6),
  'host(inet) → text': hostText,
  'hostmask(inet) → inet': (a) => hostText({ ...a, bits: hostMask(a) }),
  'netmask(inet) → inet': (a) => hostText({ ...a, bits: allBits(a) ^ hostMask(a) }),
  'masklen(inet) → int4': (a) => a.prefix,
  'network(inet) → cidr': (a) => cidrText(networkOf(a)),
  'inet_same_family(inet, inet) → bool': (a, b) => a.size === b.size,
  'inet_merge(inet, inet) → cidr': (a, b) => {
    const shared =
      checkFamily(a, b).size - (a.bits === b.bits ? 0 : (a.bits ^ b.bits).toString(2).length);
    return cidrText(networkOf({ ...a, prefix: Math.min(a.prefix, b.prefix, shared) }));
  },
};

const ofMacAddresses: Readonly<Record<string, (a: bigint, b: bigint) => bigint>> = {
  'trunc(macaddr)': (a) => (a >> 24n) << 24n,
  '~(macaddr)': (a) => BigInt.asUintN(48, ~a),
  '&(macaddr, macaddr)': (a, b) => a & b,
  '|(macaddr, macaddr)': (a, b) => a | b,
};

export function defineNetwork(library: Library): void {
  for (const [signature, compute] of Object.entries(ofAddresses))
    library.define<string[]>(
      signature,
      (args) => compute(...(args.map((each) => parseAddress(each)) as [Address, Address])),
      slow,
    );
  for (const [signature, compute] of Object.entries(ofMacAddresses))
    library.define<string[]>(`${signature} → macaddr`, (args) =>
      macText(
        compute(
          ...(args.map((each) => BigInt(`0x${each.replaceAll(':', '')}`)) as [bigint, bigint]),
        ).toString(16),
      ),
    );
  library.define<[string, Numeric]>('+(inet, int8) → inet', ([value, by]) =>
    moved(value, BigInt(by)),
  );
  library.define<[Numeric, string]>('+(int8, inet) → inet', ([by, value]) =>
    moved(value, BigInt(by)),
  );
  library.define<[string, Numeric]>('-(inet, int8) → inet', ([value, by]) =>
    moved(value, -BigInt(by)),
  );
  for (const type of ['inet', 'cidr'])
    library.define<[string, number]>(`set_masklen(${type}, int4) → ${type}`, ([value, length]) => {
      const old = parseAddress(value);
      if (length < -1 || length > old.size)
        throw invalidParameter(`invalid mask length: ${length}`);
      const address = { ...old, prefix: length < 0 ? old.size : length };
      return type === 'inet' ? inetText(address) : cidrText(networkOf(address));
    });
}
