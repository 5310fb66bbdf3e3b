import { isArray, isObject, makeObject, plural, toHex, type Value } from '@themisdb/base';
import { parseJson, stringifyLosslessly, themisError, uuidFromBytes } from '@themisdb/protocol';

/** Returns the plain value, or undefined if there is none. */
type Convert = (inner: Value) => Value | undefined;

const asText: Convert = (inner) => (typeof inner === 'string' ? inner : undefined);
const asNumber: Convert = (inner) =>
  typeof inner === 'string' && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(inner)
    ? parseJson(inner)
    : undefined;
/** These texts are also the forms of a column of floats. */
const asFloat: Convert = (inner) =>
  typeof inner === 'string' && /^(NaN|-?Infinity)$/.test(inner) ? inner : asNumber(inner);

function tryFromBase64(text: string): Uint8Array | undefined {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    return undefined;
  }
}

const conversions: Readonly<Record<string, readonly [result: string, convert: Convert]>> = {
  $oid: ['text', asText],
  $uuid: ['text', asText],
  $symbol: ['text', asText],
  $undefined: ['null', () => null],
  $numberInt: ['numbers', asNumber],
  $numberLong: ['numbers', asNumber],
  $numberDouble: ['numbers, or as text if they are NaN or infinite', asFloat],
  $numberDecimal: [
    'numbers, or as text if they have more than 15 digits',
    (inner) =>
      typeof inner === 'string' && inner.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '').length > 15
        ? inner
        : asFloat(inner),
  ],
  $date: [
    'text such as "2026-01-31T12:00:00.000Z"',
    (inner) => {
      const given = isObject(inner) ? asNumber(inner['$numberLong'] ?? null) : inner;
      const isInstant =
        typeof given === 'number' ||
        (typeof given === 'string' && /T.*(Z|[+-][\d:]+)$/.test(given));
      return isInstant ? ((new Date(given).toJSON() as string | null) ?? undefined) : undefined;
    },
  ],
  $binary: [
    'hexadecimal digits, or as UUIDs',
    (inner) => {
      if (!isObject(inner) || typeof inner['base64'] !== 'string') return undefined;
      const bytes = tryFromBase64(inner['base64']);
      if (bytes === undefined) return undefined;
      return Number(inner['subType']) === 4 && bytes.length === 16
        ? uuidFromBytes(bytes)
        : toHex(bytes);
    },
  ],
};
/** The types that have no plain counterpart. */
const kept = [
  '$timestamp',
  '$regularExpression',
  '$regex',
  '$code',
  '$ref',
  '$dbPointer',
  '$minKey',
  '$maxKey',
];
const mentionsType = new RegExp(
  `"\\$(${[...Object.keys(conversions), ...kept].map((name) => name.slice(1)).join('|')})"`,
);

/** Spells the same JSON so that an import takes none of its objects for Extended JSON. */
export function escapeExtendedJson(json: string): string {
  return mentionsType.test(json) ? json.replaceAll('"$', '"\\u0024') : json;
}

/** Converts MongoDB's Extended JSON, such as `{"$date": …}`, to plain values, and counts what it has converted. */
export class ExtendedJson {
  readonly #counts = new Map<string, number>();

  convert(record: string): string {
    const isPlain = !record.includes('"$') || !mentionsType.test(record);
    return isPlain ? record : stringifyLosslessly(this.#plain(parseJson(record)));
  }

  warnings(): string[] {
    return [...this.#counts].map(
      ([outcome, count]) => `Extended JSON: ${plural(count, 'value')} of type ${outcome}`,
    );
  }

  #plain(value: Value): Value {
    if (isArray(value)) return value.map((item) => this.#plain(item));
    if (!isObject(value)) return value;
    const [type = '', ...others] = Object.keys(value);
    const isConvertible = Object.hasOwn(conversions, type);
    if (isConvertible && others.length === 0) {
      const [result, convert] = conversions[type]!;
      const plain = convert(value[type]!);
      if (plain === undefined)
        throw themisError('INVALID_FIELD', {
          message: `${stringifyLosslessly(value).slice(0, 100)} has no plain value in JSON; replace it, or load such objects unchanged with --keep-extended-json`,
        });
      this.#count(`${type} loaded as ${result}`);
      return plain;
    }
    if (isConvertible || kept.includes(type)) this.#count(`${type} kept as objects`);
    const object = makeObject();
    for (const [name, member] of Object.entries(value)) object[name] = this.#plain(member);
    return object;
  }

  #count(outcome: string): void {
    this.#counts.set(outcome, (this.#counts.get(outcome) ?? 0) + 1);
  }
}
