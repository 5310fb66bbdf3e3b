// libpq's connection strings. The parser of `pg` reads only URIs with one host, and ignores the keywords that it does not know.
import { randomInt } from 'node:crypto';
import { sqlError, unsupported } from '@themisdb/sql';

type Keywords = Map<string, string>;

/** `pg` gets these, partly through ssl-modes.ts. `ssl=true` is JDBC's, which libpq accepts too. */
const passedOn =
  'user password application_name fallback_application_name options ssl sslmode sslcert sslkey sslrootcert sslnegotiation'.split(
    ' ',
  );

/** Those that are handled here, and those that only tune the connection or are decided by its purpose. */
const others =
  `host hostaddr port dbname connect_timeout client_encoding replication keepalives keepalives_idle keepalives_interval
  keepalives_count tcp_user_timeout sslcompression sslsni krbsrvname gsslib gssdelegation max_protocol_version uselibpqcompat`.split(
    /\s+/,
  );

/** The supported values, with the default first. */
const choices = {
  target_session_attrs: ['any', 'read-write', 'read-only', 'primary', 'standby', 'prefer-standby'],
  channel_binding: ['prefer', 'disable', 'require'],
  load_balance_hosts: ['disable', 'random'],
  gssencmode: ['prefer', 'disable'],
  sslcertmode: ['allow'],
  ssl_min_protocol_version: ['TLSv1.2', 'TLSv1.1', 'TLSv1'],
  min_protocol_version: ['3.0'],
} as const;

export type SessionKind = (typeof choices.target_session_attrs)[number];

export interface ConnectionPlan {
  /** A URL for `pg` for each host, in the order in which to try them. */
  readonly urls: readonly URL[];
  readonly sessionKind: SessionKind;
  readonly channelBinding: (typeof choices.channel_binding)[number];
  /** For each attempt. 0 is no limit. */
  readonly timeoutMs: number;
}

/**
 * Accepts a URI, or pairs of keyword and value. An error does not quote the text, which may have a password.
 *
 * @throws 42601, or 0A000 for what libpq supports and ThemisDB does not.
 */
export function planConnection(text: string): ConnectionPlan {
  if (text.length > 10_000) throw invalid();
  const keywords = /^postgres(ql)?:\/\//.test(text) ? keywordsOfUri(text) : keywordsOfPairs(text);
  const known = [...passedOn, ...others, ...Object.keys(choices)];
  const unknown = [...keywords.keys()].find((keyword) => !known.includes(keyword));
  if (unknown !== undefined)
    throw unsupported(`the connection option "${unknown.slice(0, 40)}"`, 'Remove it.');
  const chosen = <Name extends keyof typeof choices>(
    name: Name,
  ): (typeof choices)[Name][number] => {
    const given = keywords.get(name) || choices[name][0];
    const found = choices[name].find((each) => each === given);
    if (found !== undefined) return found;
    throw unsupported(`this value of ${name}`, `Use one of ${choices[name].join(', ')}.`);
  };
  for (const name of Object.keys(choices)) chosen(name as keyof typeof choices);
  const urls = urlsOf(keywords);
  const seconds = keywords.get('connect_timeout') || '10';
  if (!/^-?\d{1,6}$/.test(seconds)) throw invalid('connect_timeout is not a number of seconds');
  return {
    urls: chosen('load_balance_hosts') === 'random' ? shuffled(urls) : urls,
    sessionKind: chosen('target_session_attrs'),
    channelBinding: chosen('channel_binding'),
    timeoutMs: Math.max(0, 1000 * Number(seconds)),
  };
}

function shuffled(urls: readonly URL[]): URL[] {
  const left = [...urls];
  return urls.flatMap(() => left.splice(randomInt(left.length), 1));
}

function keywordsOfPairs(text: string): Keywords {
  const keywords: Keywords = new Map();
  const rest = text.replace(
    /\s*(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|(?!')(?:[^\s\\]|\\.)*)/gy,
    (_, keyword: string, written: string) => {
      keywords.set(keyword, written.replace(/^'(.*)'$/s, '$1').replace(/\\(.)/g, '$1'));
      return '';
    },
  );
  if (rest.trim() !== '' || keywords.size === 0) throw invalid();
  return keywords;
}

function keywordsOfUri(text: string): Keywords {
  const [, user, password, addresses = '', dbname, query = ''] =
    /^\w+:\/\/(?:([^:@/]*)(?::([^/]*))?@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(text)!;
  const hosts = addresses.split(',').map((address) => {
    const [, inBrackets, name, port = ''] = /^(?:\[(.+)\]|([^:]*))(?::(\d*))?$/.exec(address) ?? [];
    if ((inBrackets ?? name) === undefined) throw invalid();
    return { host: inBrackets ?? name, port };
  });
  const listOf = (part: 'host' | 'port'): string => hosts.map((each) => each[part]).join();
  const named = { user, password, dbname, host: listOf('host'), port: listOf('port') };
  const parameters = query
    .split('&')
    .filter((pair) => pair !== '')
    .map((pair) => pair.split(/=(.*)/s, 2));
  if (parameters.some(({ length }) => length !== 2)) throw invalid();
  try {
    return new Map(
      [...Object.entries(named), ...parameters].map(([keyword, value = '']) => [
        decodeURIComponent(keyword!),
        decodeURIComponent(value),
      ]),
    );
  } catch {
    throw invalid('a percent sign must be written as %25');
  }
}

function urlsOf(keywords: Keywords): URL[] {
  const listOf = (keyword: string): string[] => (keywords.get(keyword) ?? '').split(',');
  const hasAddresses = Boolean(keywords.get('hostaddr'));
  if (hasAddresses && keywords.get('host') && keywords.get('sslmode') === 'verify-full')
    throw unsupported('hostaddr with sslmode=verify-full', 'Give only host.');
  // `pg` does not decode these characters in the path of a URL.
  if (/[?#]/.test(keywords.get('dbname') ?? ''))
    throw unsupported('a database whose name has ? or #', 'Rename the database.');
  const [hosts, ports] = [listOf(hasAddresses ? 'hostaddr' : 'host'), listOf('port')];
  if ((ports.length > 1 && ports.length !== hosts.length) || ports.some((port) => /\D/.test(port)))
    throw invalid('give one port number, or one for each host');
  return hosts.map((host, i) => {
    const url = new URL('postgres://localhost');
    url.pathname = `/${encodeURI(keywords.get('dbname') ?? '')}`;
    const port = ports[i] ?? ports[0];
    const user =
      keywords.get('user') || (process.env['PGUSER'] ?? process.env['USER'] ?? 'postgres');
    const passed = Object.fromEntries(passedOn.map((keyword) => [keyword, keywords.get(keyword)]));
    for (const [keyword, value] of Object.entries({ ...passed, host, port, user }))
      if (value) url.searchParams.set(keyword, value);
    return url;
  });
}

function invalid(why?: string): Error {
  return sqlError('42601', `invalid connection string syntax${why ? `: ${why}` : ''}`, {
    hint: 'Use postgres://user:password@host:port/database, or host=… port=… dbname=… user=… password=….',
  });
}
