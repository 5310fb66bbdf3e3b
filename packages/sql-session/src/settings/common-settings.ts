import { boundSettings } from '@themisdb/planner';
import type { OutputFormats } from '@themisdb/sql';
import { amountOf } from './setting-definitions.ts';

/** The settings that every statement reads. They are parsed once after a change, instead of being looked up by name. */
export interface CommonSettings {
  readonly isolation: 'read committed' | 'snapshot' | 'serializable';
  readonly isReadOnly: boolean;
  /** Whether `session_replication_role` is `replica`. */
  readonly isReplica: boolean;
  /** The timeouts are undefined if they are switched off. */
  readonly lockTimeoutMs: number | undefined;
  readonly statementTimeoutMs: number | undefined;
  readonly idleTimeoutMs: number | undefined;
  readonly applicationName: string | undefined;
  readonly consistency: string;
  readonly shardKey: string | undefined;
  readonly searchPath: string;
  readonly timeZone: string;
  /** The time zone that a browser has replaced, if it has. */
  readonly trustedTimeZone: string | undefined;
  /** Undefined if all formats are the defaults. */
  readonly formats: OutputFormats | undefined;
  /** Identifies `trustedTimeZone` and the values of `boundSettings`. It is empty for the defaults. */
  readonly boundKey: string;
}

type Lookup = (name: string) => string | undefined;

export function commonSettingsOf(get: Lookup, trusted: Lookup): CommonSettings {
  const trustedTimeZone = trusted('timezone') === get('timezone') ? undefined : trusted('timezone');
  const timeoutMs = (name: string): number | undefined => {
    const text = get(name)!;
    return text === '0' ? undefined : amountOf(text, 'ms');
  };
  return {
    isolation: isolationOf(get('transaction_isolation')!),
    isReadOnly: get('transaction_read_only') === 'on',
    isReplica: get('session_replication_role') === 'replica',
    lockTimeoutMs: timeoutMs('lock_timeout'),
    statementTimeoutMs: timeoutMs('statement_timeout'),
    idleTimeoutMs: timeoutMs('idle_in_transaction_session_timeout'),
    consistency: get('themis.consistency')!,
    applicationName: get('application_name'),
    shardKey: get('themis.shard_key'),
    searchPath: get('search_path')!,
    timeZone: get('timezone')!,
    formats: formatsOf(get),
    trustedTimeZone,
    boundKey: boundKeyOf(get) + (trustedTimeZone === undefined ? '' : `\0${trustedTimeZone}`),
  };
}

/** As in PostgreSQL, READ UNCOMMITTED is READ COMMITTED, and REPEATABLE READ is snapshot isolation. */
function isolationOf(level: string): CommonSettings['isolation'] {
  if (level === 'serializable') return level;
  return level.startsWith('read') ? 'read committed' : 'snapshot';
}

function formatsOf(get: Lookup): OutputFormats | undefined {
  const intervalStyle = get('intervalstyle')!;
  const byteaOutput = get('bytea_output')!;
  const extraFloatDigits = Number(get('extra_float_digits'));
  const dateOrder = get('datestyle')!.slice(-3);
  const isDefault =
    dateOrder === 'MDY' &&
    intervalStyle === 'postgres' &&
    byteaOutput === 'hex' &&
    extraFloatDigits > 0;
  return isDefault ? undefined : { intervalStyle, byteaOutput, extraFloatDigits, dateOrder };
}

function boundKeyOf(get: Lookup): string {
  let key = '';
  for (const [i, name] of boundSettings.entries()) {
    const value = get(name);
    if (value !== undefined && value !== 'pg_catalog.english') key += `\0${i}${value}`;
  }
  return key;
}
