import { tryConsistencyLevel } from '@themisdb/database';
import { sqlTree } from '@themisdb/planner';
import {
  offsetText,
  quoteIdentifier,
  sqlError,
  tryParseBoolean,
  tryTimeZone,
  types,
  unsupported,
  utcContext,
  isUtf8Name,
  type pg,
} from '@themisdb/sql';
import { postgresSettings } from './postgres-settings.ts';

// The names, types and defaults of the settings. Most of them tune mechanisms of PostgreSQL that ThemisDB does not have,
// and are only validated and shown. A value that would change the meaning of a statement is either obeyed or refused.

export interface SettingDefinition {
  readonly name: string;
  /** As SHOW prints it. */
  readonly initial: string;
  readonly category: string;
  readonly context: string;
  readonly type: string;
  readonly choices?: readonly string[];
  readonly min?: string | undefined;
  readonly max?: string | undefined;
  readonly unit?: string | undefined;
  /** Whether a change concerns the rights of the session, so that it is checked, and cannot be a default. */
  readonly isRestricted?: boolean;
}

/** Returns the usual spelling of a value, or undefined if it is invalid. `current` is the value that it replaces. */
type Parse = (text: string, current: string) => string | undefined;

/** A number is an offset in hours east of Greenwich. */
const timeZone: Parse = (text) => {
  if (!/^[+-]?\d{1,2}(\.\d+)?$/.test(text)) return tryTimeZone(text)?.name;
  const offsetMs = Math.round(Number(text) * 60) * 60_000;
  return `<${offsetText(offsetMs)}>${offsetText(-offsetMs)}`;
};

const dateOrders = { MDY: /^(mdy|us|noneuro.*)$/, DMY: /^(dmy|euro.*)$/, YMD: /^ymd$/ };

/** A value that names only the style of the output keeps the order of the input. */
const dateStyle: Parse = (text, current) => {
  const orders = new Set<string>();
  for (const word of text
    .toLowerCase()
    .split(',')
    .map((each) => each.trim())) {
    // These styles are valid, but not supported.
    if (/^(sql|postgres.*|german)$/.test(word)) return text;
    const order = Object.entries(dateOrders).find(([, pattern]) => pattern.test(word));
    if (order !== undefined) orders.add(order[0]);
    else if (word !== 'iso' && word !== 'default') return undefined;
  }
  const [order = /default/i.test(text) ? 'MDY' : current.slice(-3), other] = orders;
  return other === undefined ? `ISO, ${order}` : undefined;
};

/** Refuses the values that PostgreSQL accepts but that would change behaviour which is fixed here. */
const supportedValues: Readonly<Record<string, RegExp>> = {
  array_nulls: /^on$/,
  backslash_quote: /^(on|safe_encoding)$/,
  client_encoding: /^(UTF8|SQL_ASCII)$/,
  DateStyle: /^ISO, (MDY|DMY|YMD)$/,
  default_table_access_method: /^(heap|document|edge|timeseries|vector)$/,
  default_tablespace: /^(pg_default)?$/,
  default_with_oids: /^off$/,
  exit_on_error: /^off$/,
  idle_session_timeout: /^0$/,
  IntervalStyle: /^(postgres|iso)/,
  lc_monetary: /^(C|POSIX)\b/,
  lc_numeric: /^(C|POSIX)\b/,
  lc_time: /^(C|POSIX|en_US)\b/,
  quote_all_identifiers: /^off$/,
  standard_conforming_strings: /^on$/,
  timezone_abbreviations: /^Default$/,
  transaction_timeout: /^0$/,
  transform_null_equals: /^off$/,
};

const parsers: Readonly<Record<string, Parse>> = {
  application_name: (text) => text.replace(/[^ -~]/g, '?').slice(0, 63),
  client_encoding: (text) => (isUtf8Name(text) ? 'UTF8' : text.toUpperCase()),
  client_min_messages: (text) => {
    const level = text
      .toLowerCase()
      .replace(/^debug$/, 'debug2')
      .replace(/^(fatal|panic)$/, 'error');
    return messageLevels.find((each) => each === level);
  },
  DateStyle: dateStyle,
  'themis.consistency': (text) => (tryConsistencyLevel(text) === undefined ? undefined : text),
  TimeZone: timeZone,
};

export const messageLevels: readonly string[] =
  'debug5 debug4 debug3 debug2 debug1 log info notice warning error'.split(' ');

/** Clients are told about changes of these, with ParameterStatus. */
export const reportedSettings: readonly string[] =
  `server_version server_encoding integer_datetimes in_hot_standby is_superuser application_name
  client_encoding DateStyle default_transaction_read_only IntervalStyle session_authorization standard_conforming_strings TimeZone`.split(
    /\s+/,
  );

const timeUnits = new Map(
  Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1, us: 0.001 }),
);
const memoryUnits = new Map(
  Object.entries({ TB: 2 ** 40, GB: 2 ** 30, MB: 2 ** 20, kB: 1024, B: 1, '8kB': 8192 }),
);
const unitsLike = (unit: string): ReadonlyMap<string, number> =>
  timeUnits.has(unit) ? timeUnits : memoryUnits;

/** Converts a value such as `4MB` to a number of `unit`. Returns NaN if it is invalid. */
export function amountOf(text: string, unit: string | undefined): number {
  const [, count, given] = /^([+-]?[\d.]+(?:e[+-]?\d+)?)\s*([a-z]+)?$/i.exec(text.trim()) ?? [];
  if (given === undefined) return Number(count);
  return unit === undefined
    ? NaN
    : (Number(count) * (unitsLike(unit).get(given) ?? NaN)) / unitsLike(unit).get(unit)!;
}

function amountText(amount: number, unit: string | undefined): string {
  if (unit === undefined || amount <= 0) return String(amount);
  const total = amount * unitsLike(unit).get(unit)!;
  const [name, size] = [...unitsLike(unit)].find(([, each]) => total % each === 0) ?? ['ms', 1];
  return `${total / size}${name}`;
}

function* parseDefinitions(): Generator<readonly [string, SettingDefinition]> {
  for (const section of postgresSettings.split('\n# ').slice(1)) {
    const [category, ...lines] = section.split('\n') as [string, ...string[]];
    for (const line of lines) {
      const [name, context, preset, type, ...rest] = line.split('|') as [
        string,
        string,
        string,
        string,
        ...string[],
      ];
      const [min, max, unit] = type === 'enum' ? [] : rest;
      const initial = unit === undefined ? preset : amountText(Number(preset), unit);
      const isRestricted = /^(role|session_(authorization|replication_role)|transaction_.*)$/.test(
        name,
      );
      yield [
        name.toLowerCase(),
        {
          name,
          category,
          context,
          initial,
          type,
          min,
          max,
          unit,
          isRestricted,
          ...(type === 'enum' && { choices: rest }),
        },
      ];
    }
  }
}

/** By name in lower case. */
export const settingDefinitions: ReadonlyMap<string, SettingDefinition> = new Map(
  parseDefinitions(),
);

export function unknownSetting(name: string): Error {
  return sqlError('42704', `unrecognized configuration parameter "${name}"`);
}

/** Any name with a dot is a setting of the application. @throws 42704, 55P02 */
export function changeableSetting(name: string): SettingDefinition {
  const key = name.toLowerCase();
  const definition = settingDefinitions.get(key);
  if (definition?.context.endsWith('user') === true) return definition;
  if (definition !== undefined) throw sqlError('55P02', `parameter "${name}" cannot be changed`);
  if (key.length >= 200 || !/^(?!themis\.)\w+(\.\w+)+$/.test(key)) throw unknownSetting(name);
  return { name: key, initial: '', category: 'Unlisted', context: 'user', type: 'string' };
}

function parsed(
  { name, type, choices, min, max, unit }: SettingDefinition,
  text: string,
  current: string,
): string | undefined {
  if (name in parsers) return parsers[name]!(text, current);
  if (type === 'string') return text;
  const flag = { true: 'on', false: 'off', undefined }[`${tryParseBoolean(text)}` as const];
  if (type === 'bool') return flag;
  if (choices !== undefined)
    return choices.find((each) => each === text.toLowerCase() || each === flag);
  const amount = type === 'real' ? amountOf(text, unit) : Math.round(amountOf(text, unit));
  return amount >= Number(min) && amount <= Number(max) ? amountText(amount, unit) : undefined;
}

const valueLengthMax = 16_384;

/** Returns the usual spelling of a value. @throws 22023, 0A000, 54000 */
export function settingValue(
  definition: SettingDefinition,
  text: string,
  current: string = definition.initial,
): string {
  const { name, choices, min, max, unit = '' } = definition;
  if (text.length > valueLengthMax)
    throw sqlError('54000', `a setting can have up to ${valueLengthMax} characters`);
  const value = parsed(definition, text, current);
  if (value === undefined)
    throw sqlError('22023', `invalid value for parameter "${name}": "${text.slice(0, 200)}"`, {
      hint: choices
        ? `Available values: ${choices.join(', ')}.`
        : min && `The range is ${min} .. ${max}${unit && ` ${unit}`}.`,
    });
  if (supportedValues[name]?.test(value) === false)
    throw unsupported(`setting ${name} to "${text}"`, `Leave ${name} at its default.`);
  return value;
}

/** The text of a value in SET. */
export function constantText(node: pg.Node): string {
  if ('TypeCast' in node) {
    // SET TIME ZONE INTERVAL '…' is an offset.
    const text = constantText(node.TypeCast.arg!);
    const [months, days, micros] = types.interval.input(
      text,
      utcContext,
      sqlTree.resolveTypeName(node.TypeCast.typeName!).typmod,
    ) as number[];
    return months === 0 && days === 0 ? String(Number(micros) / 3.6e9) : text;
  }
  if (!('A_Const' in node))
    throw sqlError('42601', 'SET takes no parameters', { hint: 'Use set_config().' });
  const { sval, fval, ival } = node.A_Const;
  return ival === undefined ? (fval?.fval ?? sval?.sval ?? '') : String(ival.ival ?? 0);
}

/** The value that a SET assigns, or undefined for the default. */
export function assignedText({
  kind,
  name = '',
  args = [],
}: pg.VariableSetStmt): string | undefined {
  if (kind !== 'VAR_SET_VALUE') return undefined;
  const texts = args.map(constantText);
  const hasNames = /^(search_path|temp_tablespaces|\w+_libraries)$/i.test(name);
  if (texts.length > 1 && !hasNames && !/^(datestyle|restrict_\w+)$/i.test(name))
    throw sqlError('22023', `SET ${name} takes only one argument`);
  return (hasNames ? texts.map(quoteIdentifier) : texts).join(', ');
}
