/** The settings of an SQL session, which SET and SHOW address. */
import { tryConsistencyLevel } from '@themisdb/database';
import {
  type OutputFormats,
  offsetText,
  sqlError,
  tryParseBoolean,
  tryTimeZone,
  unsupported,
} from '@themisdb/sql';
import type { SessionMemory } from './session-memory.ts';

/** Returns the usual spelling of a value, or undefined if it is invalid. */
type Parse = (text: string) => string | undefined;

interface Definition {
  readonly initial: string;
  /** Missing for settings that cannot be changed. */
  readonly parse?: Parse;
  /** Whether clients are told about changes, with ParameterStatus. */
  readonly isReported?: true;
}

const any: Parse = (text) => text;
const onOff: Parse = (text) =>
  ({ true: 'on', false: 'off', undefined })[`${tryParseBoolean(text)}` as const];
const oneOf =
  (choices: readonly string[]): Parse =>
  (text) =>
    choices.find((choice) => choice === text.toLowerCase());

/** Refuses the values that PostgreSQL accepts but that would change behaviour which is fixed here. */
function only(name: string, pattern: RegExp, usual?: string): Parse {
  return (text) => {
    if (pattern.test(text)) return usual ?? text;
    throw unsupported(`setting ${name} to "${text}"`, `Leave ${name} at its default.`);
  };
}

function refuseRoles(): never {
  throw unsupported('managing roles and privileges', 'Connect as the other user.');
}

const millisPerUnit: Readonly<Record<string, number>> = {
  d: 86_400_000,
  h: 3_600_000,
  min: 60_000,
  s: 1_000,
  ms: 1,
};

function durationMs(text: string): number {
  const [, count, unit = 'ms'] = /^\s*(\d+(?:\.\d*)?)\s*(d|h|min|s|ms)?\s*$/.exec(text) ?? [];
  return Math.round(Number(count) * millisPerUnit[unit]!);
}

const duration: Parse = (text) => {
  const ms = durationMs(text);
  if (!(ms < 2 ** 31)) return undefined;
  const [unit, size] = Object.entries(millisPerUnit).find(([, millis]) => ms % millis === 0)!;
  return ms === 0 ? '0' : `${ms / size}${unit}`;
};

const isolation = oneOf(['read uncommitted', 'read committed', 'repeatable read', 'serializable']);

/** A number is an offset in hours east of Greenwich. */
const timeZone: Parse = (text) => {
  if (!/^[+-]?\d{1,2}(\.\d+)?$/.test(text)) return tryTimeZone(text)?.name;
  const offsetMs = Math.round(Number(text) * 60) * 60_000;
  return `<${offsetText(offsetMs)}>${offsetText(-offsetMs)}`;
};

const encoding: Parse = (text) =>
  /^sql_ascii$/i.test(text)
    ? 'SQL_ASCII'
    : only('client_encoding', /^'?(utf-?8|unicode)'?$/i, 'UTF8')(text);

export const messageLevels: readonly string[] = [
  'debug5',
  'debug4',
  'debug3',
  'debug2',
  'debug1',
  'debug',
  'log',
  'notice',
  'warning',
  'error',
];

const fixed = {
  server_version_num: '150000',
  block_size: '8192',
  max_identifier_length: '63',
  max_index_keys: '32',
  max_function_args: '100',
  lc_collate: 'C',
  lc_ctype: 'C',
  max_prepared_transactions: '0',
};
const reportedFixed = {
  server_version: '15.0',
  server_encoding: 'UTF8',
  integer_datetimes: 'on',
  in_hot_standby: 'off',
  is_superuser: 'off',
};

/** Settings that tune mechanisms which ThemisDB does not have. */
const withoutEffect = {
  deadlock_timeout: '1s',
  work_mem: '4MB',
  maintenance_work_mem: '64MB',
  temp_buffers: '8MB',
  effective_cache_size: '4GB',
  random_page_cost: '4',
  seq_page_cost: '1',
  cpu_tuple_cost: '0.01',
  cpu_index_tuple_cost: '0.005',
  cpu_operator_cost: '0.0025',
  parallel_setup_cost: '1000',
  parallel_tuple_cost: '0.1',
  parallel_leader_participation: 'on',
  min_parallel_table_scan_size: '8MB',
  min_parallel_index_scan_size: '512kB',
  max_parallel_workers: '0',
  max_parallel_maintenance_workers: '0',
  force_parallel_mode: 'off',
  hash_mem_multiplier: '2',
  cursor_tuple_fraction: '0.1',
  constraint_exclusion: 'partition',
  max_stack_depth: '2MB',
  default_toast_compression: 'pglz',
  jit: 'off',
  jit_above_cost: '100000',
  geqo_threshold: '12',
  geqo: 'on',
  max_parallel_workers_per_gather: '0',
  join_collapse_limit: '8',
  from_collapse_limit: '8',
  plan_cache_mode: 'auto',
  default_statistics_target: '100',
  synchronize_seqscans: 'on',
  check_function_bodies: 'on',
  xmloption: 'content',
  row_security: 'on',
  default_tablespace: '',
  default_table_access_method: 'heap',
  default_with_oids: 'off',
  escape_string_warning: 'on',
  synchronous_commit: 'on',
  lc_messages: 'C',
  default_text_search_config: 'pg_catalog.english',
  ...Object.fromEntries(
    `async_append bitmapscan gathermerge hashagg hashjoin incremental_sort indexonlyscan indexscan material memoize
    mergejoin nestloop parallel_append parallel_hash partition_pruning partitionwise_aggregate partitionwise_join
    seqscan sort tidscan`
      .split(/\s+/)
      .map((node) => [`enable_${node}`, 'on']),
  ),
};

function each(
  initials: Readonly<Record<string, string>>,
  rest: Omit<Definition, 'initial'>,
): Record<string, Definition> {
  return Object.fromEntries(
    Object.entries(initials).map(([name, initial]) => [name, { initial, ...rest }]),
  );
}

const table: Readonly<Record<string, Definition>> = {
  ...each(fixed, {}),
  ...each(reportedFixed, { isReported: true }),
  ...each(withoutEffect, { parse: any }),
  application_name: {
    initial: '',
    parse: (text) => text.replace(/[^ -~]/g, '?').slice(0, 63),
    isReported: true,
  },
  bytea_output: { initial: 'hex', parse: oneOf(['hex', 'escape']) },
  client_encoding: { initial: 'UTF8', parse: encoding, isReported: true },
  client_min_messages: { initial: 'notice', parse: oneOf(messageLevels) },
  DateStyle: {
    initial: 'ISO, MDY',
    parse: only('DateStyle', /^(iso(, *(mdy|us))?|mdy)$/i, 'ISO, MDY'),
    isReported: true,
  },
  default_transaction_deferrable: { initial: 'off', parse: onOff },
  default_transaction_isolation: { initial: 'read committed', parse: isolation },
  default_transaction_read_only: { initial: 'off', parse: onOff, isReported: true },
  extra_float_digits: {
    initial: '1',
    parse: (text) => (/^([0-3]|-([1-9]|1[0-5]))$/.test(text) ? text : undefined),
  },
  idle_in_transaction_session_timeout: { initial: '0', parse: duration },
  IntervalStyle: {
    initial: 'postgres',
    parse: (text) => only('IntervalStyle', /^(postgres(_verbose)?|iso_8601)$/)(text.toLowerCase()),
    isReported: true,
  },
  lc_monetary: { initial: 'C', parse: only('lc_monetary', /^C$/) },
  lc_numeric: { initial: 'C', parse: only('lc_numeric', /^C$/) },
  lc_time: { initial: 'C', parse: only('lc_time', /^C$/) },
  lock_timeout: { initial: '0', parse: duration },
  role: { initial: 'none', parse: (text) => (text === 'none' ? text : refuseRoles()) },
  session_authorization: { initial: '', parse: refuseRoles, isReported: true },
  search_path: { initial: '"$user", public', parse: any },
  standard_conforming_strings: {
    initial: 'on',
    parse: only('standard_conforming_strings', /^(on|true)$/i, 'on'),
    isReported: true,
  },
  statement_timeout: { initial: '0', parse: duration },
  'themis.consistency': {
    initial: 'strong',
    parse: (text) => (tryConsistencyLevel(text) === undefined ? undefined : text),
  },
  TimeZone: { initial: 'UTC', parse: timeZone, isReported: true },
  transaction_isolation: { initial: '', parse: isolation },
  transaction_deferrable: { initial: '', parse: onOff },
  transaction_read_only: { initial: '', parse: onOff },
};

const definitions = new Map(
  Object.entries(table).map(([name, definition]) => [name.toLowerCase(), { name, ...definition }]),
);
const reported = [...definitions.values()]
  .filter(({ isReported }) => isReported)
  .map(({ name }) => name);
const custom: Definition = { initial: '', parse: any };
const changedMax = 1_000;
const valueLengthMax = 16_384;

/** The settings that last for one transaction, and otherwise follow the setting with the prefix `default_`. */
const isOfTransaction = (key: string): boolean =>
  key === 'transaction_isolation' ||
  key === 'transaction_read_only' ||
  key === 'transaction_deferrable';

/** The changed values, by name in lower case. A change replaces the object, so that old states can be restored. */
export interface SettingValues {
  readonly session: ReadonlyMap<string, string>;
  /** These end with the transaction. */
  readonly local: ReadonlyMap<string, string>;
  /** The approximate size in memory. */
  readonly bytes: number;
}

function valuesOf(session: SettingValues['session'], local: SettingValues['local']): SettingValues {
  let bytes = 0;
  for (const values of [session, local])
    for (const [key, value] of values) bytes += 100 + 2 * (key.length + value.length);
  return { session, local, bytes };
}

/** Copies a text, because a substring would keep all of the original in memory. */
const detached = (text: string): string => ` ${text}`.slice(1);

const none: ReadonlyMap<string, string> = new Map();

export function unknownSetting(name: string): Error {
  return sqlError('42704', `unrecognized configuration parameter "${name}"`);
}

export class SqlSettings {
  #values = valuesOf(none, none);
  readonly #memory: SessionMemory;
  #chargedBytes = 0;
  readonly #startup: ReadonlyMap<string, string>;
  #committed = this.#values;
  #formats: readonly [SettingValues, OutputFormats] | undefined;
  #lastReported: SettingValues | undefined;
  readonly #reportedValues = new Map<string, string>();

  /** @param startup The values to which RESET returns. */
  constructor(user: string, startup: Iterable<readonly [string, string]>, memory: SessionMemory) {
    this.#memory = memory;
    for (const [name, value] of startup) this.set(name, value, false);
    this.#startup = new Map(this.values.session).set('session_authorization', user);
    this.restore((this.#committed = valuesOf(this.#startup, none)));
  }

  get values(): SettingValues {
    return this.#values;
  }

  /** Returns to values that are already in memory, which cannot fail. */
  restore(values: SettingValues): void {
    const bytes = values.bytes + (values === this.#committed ? 0 : this.#committed.bytes);
    this.#memory.release(this.#chargedBytes - bytes);
    this.#chargedBytes = bytes;
    this.#values = values;
  }

  /** Returns a timeout in milliseconds, or undefined if it is switched off. */
  timeoutMs(name: `${string}_timeout`): number | undefined {
    const text = this.get(name)!;
    return text === '0' ? undefined : durationMs(text);
  }

  get(name: string): string | undefined {
    const { local, session } = this.#values;
    const key = definitions.has(name) ? name : name.toLowerCase();
    const value = local.get(key) ?? session.get(key);
    if (value !== undefined) return value;
    const fallback = transactionDefaults.get(key);
    return fallback === undefined ? definitions.get(key)?.initial : this.get(fallback);
  }

  get formats(): OutputFormats {
    if (this.#formats?.[0] !== this.values)
      this.#formats = [
        this.values,
        {
          intervalStyle: this.get('intervalstyle')!,
          byteaOutput: this.get('bytea_output')!,
          extraFloatDigits: Number(this.get('extra_float_digits')),
        },
      ];
    return this.#formats[1];
  }

  /** The spelling of a name in the result of SHOW. */
  nameOf(name: string): string {
    return definitions.get(name.toLowerCase())?.name ?? name;
  }

  /** All settings except the user's own, ordered by name. */
  all(): [string, string][] {
    return [...definitions.keys()].sort().map((key) => [this.nameOf(key), this.get(key)!]);
  }

  /** Without a value, restores the one with which the session started. */
  set(name: string, text: string | undefined, isLocal: boolean): void {
    const key = name.toLowerCase();
    const definition =
      definitions.get(key) ??
      (/^(?!themis\.)\w+(\.\w+)+$/.test(key) && key.length < 200 ? custom : undefined);
    if (definition === undefined) throw unknownSetting(name);
    if (definition.parse === undefined && text !== undefined)
      throw sqlError('55P02', `parameter "${name}" cannot be changed`);
    const initial = (): string =>
      isOfTransaction(key)
        ? this.get(`default_${key}`)!
        : (this.#startup.get(key) ?? definition.initial);
    const value = text === undefined ? initial() : definition.parse!(text);
    if (value === undefined)
      throw sqlError(
        '22023',
        `invalid value for parameter "${this.nameOf(name)}": "${text!.slice(0, 200)}"`,
      );
    const [session, local] = [new Map(this.values.session), new Map(this.values.local)];
    if (value.length > valueLengthMax || session.size + local.size > changedMax)
      throw sqlError(
        '54000',
        `a session can have ${changedMax} settings of up to ${valueLengthMax} characters`,
      );
    local.delete(key);
    (isLocal || isOfTransaction(key) ? local : session).set(detached(key), detached(value));
    const values = valuesOf(session, local);
    const bytes = values.bytes + this.#committed.bytes;
    this.#memory.charge(bytes - this.#chargedBytes, 'settings');
    this.#chargedBytes = bytes;
    this.#values = values;
  }

  resetAll(): void {
    this.restore(
      valuesOf(
        this.#startup,
        new Map([...this.values.local].filter(([key]) => isOfTransaction(key))),
      ),
    );
  }

  /** Keeps or undoes the changes of a transaction. */
  endTransaction(isCommitted: boolean): void {
    if (this.values === this.#committed) return;
    if (isCommitted && this.values.session !== this.#committed.session)
      this.#committed = valuesOf(this.values.session, none);
    this.restore(this.#committed);
  }

  /** Visits the reported settings that have changed since the last call. */
  reportChanges(report: (name: string, value: string) => void): void {
    if (this.values === this.#lastReported) return;
    this.#lastReported = this.values;
    for (const name of reported) {
      const value = this.get(name)!;
      if (this.#reportedValues.get(name) !== value) report(name, value);
      this.#reportedValues.set(name, value);
    }
  }
}

/** For each mode of a transaction, the setting that has its default. */
const transactionDefaults = new Map(
  [...definitions.keys()].filter(isOfTransaction).map((key) => [key, `default_${key}`]),
);
