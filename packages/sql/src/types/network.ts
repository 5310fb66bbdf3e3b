/** inet, cidr and macaddr. A value is its text. */
import { toHex } from '@themisdb/base';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { defineType, invalidInput, quoted, textForms, viewOf } from './define.ts';
import { bytesOf } from './strings.ts';

export interface Address {
  readonly size: 32 | 128;
  readonly bits: bigint;
  readonly prefix: number;
}

export const hostMask = ({ size, prefix }: Address): bigint => (1n << BigInt(size - prefix)) - 1n;
export const networkOf = (address: Address): Address => ({
  ...address,
  bits: address.bits & ~hostMask(address),
});
const hexOf = ({ size, bits }: Address): string => bits.toString(16).padStart(size / 4, '0');

function tryOctets(text: string): string | undefined {
  const octets = /^\d{1,3}(\.\d{1,3}){0,3}$/.test(text) ? text.split('.').map(Number) : [256];
  return octets.some((octet) => octet > 255) ? undefined : toHex(Uint8Array.from(octets));
}

function tryGroups(text: string): string | undefined {
  const plain = text.replace(
    /(?<=:)\d+(\.\d+){3}$/,
    (octets) => tryOctets(octets)?.replace(/..../, '$&:') ?? octets,
  );
  const halves = plain.split('::').map((half) => (half === '' ? [] : half.split(':')));
  if (halves.length > 2 || halves.flat().some((group) => !/^[\da-f]{1,4}$/i.test(group)))
    return undefined;
  const [head = '', tail] = halves.map((groups) =>
    groups.map((group) => group.padStart(4, '0')).join(''),
  );
  const hex = tail === undefined ? head : `${head}0`.padEnd(32 - tail.length, '0') + tail;
  return hex.length === 32 ? hex : undefined;
}

export function parseAddress(text: string, type: string = 'inet'): Address {
  const [, host = '', given] = /^([^/]{1,45})(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const size = host.includes(':') ? 128 : 32;
  const hex = size === 128 ? tryGroups(host) : tryOctets(host);
  if (hex === undefined) throw invalidInput(type, text);
  // Without a length, a network has at least that of its class.
  const classful =
    hex === 'e0'
      ? 4
      : Math.max(
          4 * hex.length,
          hex >= 'f' ? 32 : hex >= 'e' ? 8 : hex >= 'c' ? 24 : hex >= '8' ? 16 : 8,
        );
  const prefix = Number(given ?? (type === 'cidr' ? classful : size));
  if (prefix > size || (type === 'inet' && prefix >> 3 > hex.length / 2))
    throw invalidInput(type, text);
  return { size, prefix, bits: BigInt(`0x${hex.padEnd(size / 4, '0')}`) };
}

export function hostText(address: Address): string {
  const hex = hexOf(address);
  const octets = bytesOf(hex.slice(-8)).join('.');
  if (address.size === 32) return octets;
  if (/^0{20}(ffff|0000(?!0000))/.test(hex)) return `::${hex[20] === 'f' ? 'ffff:' : ''}${octets}`;
  const text = `:${hex.replace(/..../g, (group) => `${group.replace(/^0{1,3}/, '')}:`)}`;
  const [zeros] = text.match(/:(0:){2,}/g)?.sort((a, b) => b.length - a.length) ?? [];
  return (zeros === undefined ? text : text.replace(zeros, '::')).replace(/^:(?!:)|(?<!:):$/g, '');
}

export const cidrText = (address: Address): string => `${hostText(address)}/${address.prefix}`;
export const inetText = (address: Address): string =>
  (address.prefix === address.size ? hostText : cidrText)(address);

function addressType(oid: number, name: 'inet' | 'cidr'): SqlType {
  const input = (text: string): string => {
    const address = parseAddress(text, name);
    if (name === 'inet') return inetText(address);
    if (networkOf(address).bits === address.bits) return cidrText(address);
    throw sqlError('22P02', `invalid cidr value: ${quoted(text)}`, {
      detail: 'Value has bits set to right of mask.',
    });
  };
  return defineType<string>({
    ...textForms(input),
    oid,
    name,
    category: 'I',
    isPreferred: name === 'inet',
    receive(bytes) {
      const size = bytes[0] === 2 ? 32 : 128;
      return input(
        cidrText({
          size,
          prefix: viewOf(bytes, 4 + size / 8).getUint8(1),
          bits: BigInt(`0x${toHex(bytes.subarray(4))}`),
        }),
      );
    },
    send(value) {
      const address = parseAddress(value);
      return Uint8Array.of(
        address.size === 32 ? 2 : 3,
        address.prefix,
        Number(name === 'cidr'),
        address.size / 8,
        ...bytesOf(hexOf(address)),
      );
    },
    sortKey(value) {
      const address = parseAddress(value);
      return `${address.size === 32 ? 4 : 6}${hexOf(networkOf(address))}${toHex(Uint8Array.of(address.prefix))}${hexOf(address)}`;
    },
  });
}

export const inet: SqlType = addressType(869, 'inet');
export const cidr: SqlType = addressType(650, 'cidr');

export const macText = (hex: string): string => hex.padStart(12, '0').replace(/..(?!$)/g, '$&:');

export const macaddr: SqlType = defineType<string>({
  ...textForms((text) => {
    const given = text.length > 64 ? '' : text.trim().toLowerCase();
    const isValid =
      /^(\w\w?([-:])(\w\w?\2){4}\w\w?|\w{6}[-:]?\w{6}|\w{4}([-.])\w{4}\4\w{4})$/.test(given) &&
      !/[g-z_]/.test(given);
    if (!isValid) throw invalidInput('macaddr', text);
    return macText(given.replace(/\b\w\b/g, '0$&').replace(/\W/g, ''));
  }),
  oid: 829,
  name: 'macaddr',
  category: 'U',
  length: 6,
  receive(bytes) {
    viewOf(bytes, 6);
    return macText(toHex(bytes));
  },
  send: (value) => bytesOf(value.replaceAll(':', '')),
});
