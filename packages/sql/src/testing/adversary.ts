/** Calls every routine and conversion with large and adversarial arguments. */
import type { Value } from '@themisdb/base';
import { resolved } from '../functions/resolve.ts';
import {
  allTypes,
  builtInRoutines,
  columnStorage,
  enumType,
  findCast,
  modifierRoutine,
  recordType,
  implementationOf,
  sortKeyRoutine,
  typeModifier,
  types,
  type RoutineDefinition,
  type RoutineKind,
  type SqlContext,
  type SqlType,
} from '../index.ts';
import { candidatesOf } from '../routines/overloads.ts';
import { objectOf } from '../types/json.ts';
import { geography, geometry } from '../types/shapes.ts';
import { testContext } from './evaluate.ts';
import { stacked } from '../dimensions.ts';
import type { Routine } from '../contract.ts';

/** A routine with concrete types. */
export interface Target {
  readonly name: string;
  readonly routine: Routine;
  readonly kind: RoutineKind;
  readonly parameters: readonly SqlType[];
}

type Samples = readonly (readonly [name: string, value: Value])[];

const row = recordType([
  { name: 'a', type: types.text },
  { name: 'b', type: types._numeric },
]);
/** Each level doubles the quotes in the text. */
const nestedRow = Array.from({ length: 40 }).reduce<SqlType>(
  (type) => recordType([{ name: 'a', type }]),
  types.text,
);
const mood = enumType({ oid: 20_000, schema: 'public', name: 'mood', labels: ['1'] });
const elements = [types.text, types.numeric, types.jsonb, types.timestamptz];

function* overloadsOf(definition: RoutineDefinition): Generator<Target> {
  const { name, parameters, requiredCount, kind } = definition;
  for (const element of elements)
    for (const count of [requiredCount, parameters.length]) {
      const given = parameters.slice(0, count).map((type) => {
        if (typeof type !== 'string') return type;
        if (type === 'anyenum') return mood;
        return type === 'anyrecord' ? row : /(?<!non)array$/.test(type) ? element.array! : element;
      });
      const [candidate] = candidatesOf([definition], count);
      const routine = resolved(candidate!, given);
      yield { name, routine, kind, parameters: routine.parameterTypes };
    }
}

function* conversionsOf(from: SqlType): Generator<Target> {
  const routines = new Map([['sort key', sortKeyRoutine(from)]]);
  const isStorable = !/record|unknown|void|cstring/.test(from.name);
  if (isStorable) routines.set('store', columnStorage(from, -1).storeRoutine);
  const modifier = { bpchar: [10_000_000], bit: [10_000_000], numeric: [1000, 999] }[
    (from.element ?? from).name
  ];
  if (modifier !== undefined)
    routines.set('modifier', modifierRoutine(from, typeModifier(from, modifier), true));
  // The other character types share the casts of text.
  const isLikeText = (type: SqlType): boolean => /varchar|bpchar|name$|unknown/.test(type.name);
  for (const to of isLikeText(from) ? [types.text] : allTypes)
    if (from === types.text || !isLikeText(to))
      routines.set(`cast to ${to.name}`, findCast(from, to, 'explicit')?.routine);
  for (const [name, routine] of routines)
    if (routine !== undefined) yield { name, routine, kind: 'scalar', parameters: [from] };
}

/** All built-in functions, operators, aggregates, casts, sort keys and storage conversions. */
export function allTargets(): Target[] {
  const sources = [...allTypes.filter(({ name }) => !/record/.test(name)), row, nestedRow];
  const targets = [
    ...[...builtInRoutines()].flatMap((definition) => [...overloadsOf(definition)]),
    ...sources.flatMap((type) => [...conversionsOf(type)]),
  ];
  return [...new Map(targets.map((target) => [target.routine, target])).values()];
}

/** Makes arguments of about `size` characters or elements. */
export class Adversary {
  readonly #size: number;
  readonly #samples = new Map<SqlType, Samples>();

  constructor(size: number) {
    this.#size = size;
  }

  /**
   * Every sample occurs at each position, beside each of the first two samples of the other parameters. Those are an
   * ordinary value and the plainest large one.
   */
  argumentsFor({ parameters }: Target): Map<string, Value[]> {
    const lists = parameters.map((type) => this.#samplesOf(type));
    const calls = new Map<string, Value[]>(lists.length === 0 ? [['', []]] : []);
    for (const [position, list] of lists.entries())
      for (const sample of list)
        for (const large of [-1, position === 0 ? 1 : 0]) {
          const chosen = lists.map((others, i) =>
            i === position ? sample : (others[i === large ? 1 : 0] ?? others[0]!),
          );
          calls.set(
            chosen.map(([name]) => name).join(', '),
            chosen.map(([, value]) => value),
          );
        }
    return calls;
  }

  #samplesOf(type: SqlType): Samples {
    let samples = this.#samples.get(type);
    if (samples === undefined) this.#samples.set(type, (samples = this.#make(type)));
    return samples;
  }

  #many<T>(make: (i: number) => T): T[] {
    return Array.from({ length: this.#size / 8 }, (_, i) => make(i));
  }

  /** Expands `⟨x⟩` to many repetitions of x. */
  #texts(...templates: readonly string[]): Samples {
    return templates.map((template) => [
      template,
      template.replace(/⟨(.*?)⟩/g, (_, part: string) => part.repeat(this.#size / part.length)),
    ]);
  }

  #make(type: SqlType): Samples {
    const { element, fields } = type;
    if (fields !== undefined) {
      const lists = fields.map((field) => this.#samplesOf(field.type));
      return [0, 1, 2].map((i) => [
        `(${lists.map((list) => list[i]![0]).join()})`,
        lists.map((list) => list[i]![1]),
      ]);
    }
    if (element !== undefined) {
      const items = this.#samplesOf(element);
      // Measuring many copies of a long array takes long, and the doubled one shares its parts already.
      const shared = items.slice(0, 3).filter(([name]) => name !== 'numbers');
      return [
        ...items.slice(0, 1).map(([name, item]) => [`[${name}]`, [item]] as const),
        ...shared.map(([name, item]) => [`[${name}, …]`, this.#many(() => item)] as const),
        ...items.slice(1, 3).map(([name, item]) => [`[${name}]`, [item]] as const),
        ...(element.array === type
          ? [
              [
                'matrix',
                stacked(
                  element,
                  this.#many(() => [items[0]![1]]),
                ),
              ] as const,
            ]
          : []),
        ...(element === types.text
          ? [['distinct texts', this.#many((i) => `k${(i * 7919) % 1_000_003}`)] as const]
          : []),
      ];
    }
    if (type.subtype !== undefined)
      return [
        ...this.#samplesOf(type.subtype).map(
          ([name, value]) =>
            [
              `[${name},)`,
              [
                [value, 0],
                [null, -1],
              ],
            ] as const,
        ),
        ['empty', []],
      ];
    const size = this.#size;
    const parsed = (...texts: readonly string[]): Samples =>
      texts.map((text) => [text.slice(0, 30), type.input(text, testContext())]);
    const deep = (leaf: string): string => `${'{"a":'.repeat(900)}${leaf}${',"b":0}'.repeat(900)}`;
    switch (type) {
      case geometry:
      case geography: {
        const ring = `0 0,${'1 1,2 1,'.repeat(size / 128)}0 0`;
        return parsed('POINT(1 2)', `LINESTRING(${ring})`, `MULTIPOLYGON(((${ring})))`);
      }
      case types.text:
      case types.citext:
        return this.#texts(
          'a',
          '⟨a⟩',
          `⟨"'\\⟩`,
          '',
          'g',
          'escape',
          'base64',
          'a*b|a',
          '(a*)*\\1b',
          '(a?){200}b',
          '1e131071',
          '⟨b⟩a',
          `ab${'a'.repeat(size / 4)}`,
          `%a${'_'.repeat(size / 4)}b`,
          '1⟨ ⟩x',
          '⟨1⟩x',
          '⟨9⟩',
          '⟨0⟩',
          '⟨1 ⟩',
          '⟨a.⟩a',
          '⟨ß😀⟩',
          '⟨\u0301\u0316⟩',
          '⟨%1$s⟩',
          '⟨\\&⟩',
          '⟨(⟩',
          '⟨[⟩',
          '⟨"⟩',
          '⟨DD⟩',
          '⟨1 day ⟩',
          '⟨a or ⟩',
          '⟨a_⟩',
          '⟨a-⟩',
          '⟨/.⟩',
          '⟨<a "⟩',
          '⟨<!--⟩',
          '⟨!⟩a',
          '⟨a=>b,⟩',
          '$⟨.a⟩',
          '$⟨+1e99999⟩',
          '{⟨{1},⟩{1}}',
          '$1$a',
          `$2a$31$${'a'.repeat(22)}`,
          '{⟨1,⟩1}',
          '[⟨1,⟩1]',
          '{⟨1e99999,⟩1}',
          '[⟨1e99999,⟩1]',
          '{⟨2026-01-01,⟩NULL}',
        ).map(([name, text]) => [`'${name.slice(0, 30)}'`, text]);
      case types.bytea:
        return this.#texts('61', '⟨61⟩', '⟨00⟩', '⟨5f25⟩');
      case types.json:
        return [
          ...this.#texts('{"a":1}', '[⟨1,⟩1]', '{⟨"a":null,⟩"b":[]}', '[⟨{},⟩{}]', '[⟨1e99999,⟩1]'),
          ['deep', deep(`"${'a'.repeat(size)}"`)],
        ];
      case types.jsonb: {
        const numbers = this.#many((i) => i);
        return [
          ...parsed('{"a":1.50}'),
          ['numbers', numbers],
          [
            'doubled',
            Array.from({ length: 60 }).reduce<Value>((half) => [half, half], 'a'.repeat(1_000_000)),
          ],
          ['texts', numbers.map(String)],
          ['wide', objectOf(numbers.map((i) => [`é${(i * 7919) % 1_000_003}`, i]))],
          ['huge numbers', numbers.map(() => 1e308)],
          ...parsed(deep(`"${'a'.repeat(size)}"`), `[${this.#many(() => '1.50').join()}]`),
        ];
      }
      case types.numeric:
        return parsed(
          '1.5',
          '7'.repeat(Math.min(size, 131_072)),
          `1e-${Math.min(size, 16_383)}`,
          `1.${'0'.repeat(999)}1`,
          '5999',
          'NaN',
        );
      case types.int2:
        return parsed('1', '32767', '-32768');
      case types.int4:
        return parsed('1', '30000', '100000000', '2147483647', '-2147483648');
      case types.int8:
        return parsed('1', '30000', '9223372036854775807', '-9223372036854775808');
      case types.float4:
      case types.float8:
        return parsed('0.123456789', type === types.float4 ? '1e38' : '1e308', 'NaN', '-Infinity');
      case types.date:
      case types.timestamp:
      case types.timestamptz:
        return parsed('2026-01-01', '200000-01-01', 'infinity');
      case types.time:
      case types.timetz:
        return parsed('12:00');
      case types.interval:
        return parsed('1 microsecond', '100000000 years');
      case types.uuid:
        return parsed('0'.repeat(32));
      case types.vector:
      case types.halfvec:
        return parsed(
          '[1]',
          `[${this.#many(() => 0.123456789)
            .slice(0, 16_000)
            .join()}]`,
        );
      case types.tsquery:
        return parsed(
          'a',
          `${'a&'.repeat(999)}a`,
          `${'a|'.repeat(999)}a`,
          `${'!a:*<->'.repeat(600)}a`,
          'a:* & a1:*',
          '',
        );
      case types.tsvector:
        return parsed(
          'a:1',
          this.#many((i) => `a${i}:${i + 1}`).join(' '),
          `a:${this.#many((i) => i + 1).join()}`,
          'a b',
          '',
        );
      case types.jsonpath:
        return parsed(
          '$',
          '$.**.**.**',
          '$[*] ? (@ > $[*] || @ / 0 > 1)',
          `$${'[0,0]'.repeat(60)}`,
          '$.**.keyvalue()',
          '$.** ? (@ like_regex "(a*)*b" || exists(@.datetime()))',
          '1e9999 * 1e9999',
        );
      case types.hstore:
        return parsed(
          'a=>1',
          this.#many((i) => `k${i}=>1e99999`).join(),
          `a=>${'a'.repeat(size)},b=>NULL`,
        );
      case types.bit:
      case types.varbit:
        return this.#texts('1', '⟨10⟩', '');
      case types.inet:
      case types.cidr:
        return parsed('10.0.0.0/8', 'ffff::1', '::/0');
      case types.macaddr:
        return parsed('08002b010203');
      case types.point:
        return parsed('(0.1,2)', '(1e308,NaN)');
      case types.pg_snapshot:
      case types.txid_snapshot:
        return parsed('1:1:', `1:9999999:${this.#many((i) => i + 1).join()}`);
      case types.tid:
        return parsed('(0,1)');
      case types.regconfig:
        return parsed('english', 'german', 'simple');
      default:
        return type.length > 0 ? parsed('1') : this.#texts('a', '⟨a⟩', '⟨ ⟩');
    }
  }
}

/** Calls a routine. An aggregate receives two rows, and only the first rows of a set are read. */
export function callOnce(
  { routine, kind }: Target,
  args: readonly Value[],
  context: SqlContext,
): Value {
  if (kind === 'scalar') return implementationOf(routine)(args, context);
  if (kind === 'set') {
    const [first = null, second = null] = implementationOf<'set'>(routine)(args, context);
    return [first, second];
  }
  const accumulator = implementationOf<'aggregate'>(routine).create();
  accumulator.expect?.(2);
  accumulator.add(args, context);
  accumulator.add(args, context);
  context.charge(accumulator.bytes);
  return accumulator.result(context);
}
