type Survival = 'node' | 'datacenter' | 'region';

/** The body of POST /api/admin/placement. */
export interface PlacementRequest {
  readonly namespace?: string | undefined;
  readonly shard_key?: string | number | undefined;
  readonly default?: true | undefined;
  readonly home?: string | undefined;
  readonly survive?: Survival | undefined;
  readonly read_replicas?: readonly string[] | undefined;
  readonly only?: readonly string[] | undefined;
  readonly remove?: true | undefined;
}

export interface PolicyDefinition {
  readonly type: 'namespace' | 'shard_key' | 'default';
  /** Empty for the default policy. */
  readonly name: string;
  /** Absent, like `survive`, while the data of a removed policy moves back. */
  readonly home?: string | undefined;
  readonly survive?: Survival | undefined;
  readonly read_replicas: readonly string[];
  readonly only: readonly string[];
}

export interface PlacementPolicy extends PolicyDefinition {
  readonly shards: readonly string[];
  readonly is_met: boolean;
  readonly problem?: string | undefined;
}

/** The response of GET /api/admin/placement. */
export interface PlacementStatus {
  readonly policies: readonly PlacementPolicy[];
}

export function policyName({ type, name }: PlacementPolicy): string {
  return `${type.replace('_', ' ')} ${name}`.trimEnd();
}

/** Describes where a policy places its data. */
export function policyText({ home, survive, read_replicas, only }: PlacementPolicy): string {
  if (home === undefined) return 'removed';
  return [
    `home ${home}`,
    `survive ${survive}`,
    ...(read_replicas.length > 0 ? [`read replicas ${read_replicas.join(',')}`] : []),
    ...(only.length > 0 ? [`only ${only.join(',')}`] : []),
  ].join(', ');
}

/** Returns the command that sets a policy. */
export function policyCommand({
  type,
  name,
  home,
  survive,
  read_replicas,
  only,
}: PolicyDefinition): string {
  const value = /^[\w.-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
  return [
    `themisdb place --${type === 'default' ? type : `${type.replace('_', '-')} ${value}`}`,
    `--home ${home} --survive ${survive}`,
    ...(read_replicas.length > 0 ? [`--read-replicas ${read_replicas.join(',')}`] : []),
    ...(only.length > 0 ? [`--only ${only.join(',')}`] : []),
  ].join(' ');
}
