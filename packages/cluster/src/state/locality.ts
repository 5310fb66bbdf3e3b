/**
 * The location of a node. Nodes without a region, datacenter or rack share a default one. A node without a
 * machine counts as its own machine.
 */
export interface Locality {
  readonly region?: string | undefined;
  readonly datacenter?: string | undefined;
  readonly rack?: string | undefined;
  readonly machine?: string | undefined;
}

export const localityFields = ['region', 'datacenter', 'rack', 'machine'] as const;

/** Returns the failure domains of a node, widest first. */
export function domainsOf(
  node: Locality & { readonly id: number },
): readonly [region: string, datacenter: string, rack: string, machine: string] {
  const { id, region = '', datacenter = '', rack = '', machine } = node;
  return [
    region,
    `${region}\n${datacenter}`,
    `${region}\n${datacenter}\n${rack}`,
    machine ?? `\n${id}`,
  ];
}

/** The penalties for sharing a region, a datacenter, a rack and a machine. Sharing a machine is the worst case. */
const weights = [10_000, 100, 1, 10_000_000];

/** The penalty for having no voter in the home region. Only sharing a machine is worse. */
export const awayPenalty = 1_000_000;

/** Scores how likely two nodes are to fail together. Scores are only meaningful relative to each other. */
export function sharedDomainPenalty(a: readonly string[], b: readonly string[]): number {
  return weights.reduce((sum, weight, level) => sum + (a[level] === b[level] ? weight : 0), 0);
}
