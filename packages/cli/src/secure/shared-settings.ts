import { existsSync, readFileSync } from 'node:fs';
import { isObject, type Value } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import { parseYaml } from '@themisdb/server';

/** These describe one node, and `themisdb secure` writes them itself. */
const ownSettings = new Set(['host', 'hosts', 'port', 'certs', 'data', 'roles', 'cluster']);
const ownClusterSettings = new Set(['id', 'node', 'listen', 'join', 'peers']);

export interface SharedSettings {
  readonly names: readonly string[];
  /** As lines of YAML: those at the top level, and those below `cluster`. */
  readonly lines: string;
  readonly clusterLines: string;
}

export const noSettings: SharedSettings = { names: [], lines: '', clusterLines: '' };

/** Returns the settings in a node's file that other nodes need too. @throws CONFIG_INVALID */
export function sharedSettingsOf(path: string): SharedSettings {
  const file = existsSync(path) ? parseYaml(readFileSync(path, 'utf8')) : null;
  if (!isObject(file)) return noSettings;
  const others = (group: Value | undefined, own: ReadonlySet<string>): [string, Value][] =>
    group !== undefined && isObject(group)
      ? Object.entries(group).filter(([name]) => !own.has(name))
      : [];
  const [top, cluster] = [others(file, ownSettings), others(file['cluster'], ownClusterSettings)];
  const line = ([name, value]: [string, Value]): string => `${name}: ${stringifyJson(value)}\n`;
  return {
    names: [...top.map(([name]) => name), ...cluster.map(([name]) => `cluster.${name}`)],
    lines: top.map(line).join(''),
    clusterLines: cluster.map((each) => `  ${line(each)}`).join(''),
  };
}
