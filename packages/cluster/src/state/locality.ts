/**
 * The location of a node. Nodes without a datacenter or rack share a default one. A node without a
 * machine counts as its own machine.
 */
export interface Locality {
  readonly datacenter?: string | undefined;
  readonly rack?: string | undefined;
  readonly machine?: string | undefined;
}

export const localityFields = ['datacenter', 'rack', 'machine'] as const;

/** Returns the failure domains of a node, widest first. */
export function domainsOf(
  node: Locality & { readonly id: number },
): readonly [string, string, string] {
  const { id, datacenter = '', rack = '', machine } = node;
  return [datacenter, `${datacenter}\n${rack}`, machine ?? `\n${id}`];
}

/** The penalties for sharing a datacenter, a rack and a machine. Sharing a machine is the worst case. */
const weights = [100, 1, 10_000];

/** Scores how likely two nodes are to fail together. Scores are only meaningful relative to each other. */
export function sharedDomainPenalty(a: readonly string[], b: readonly string[]): number {
  return weights.reduce((sum, weight, level) => sum + (a[level] === b[level] ? weight : 0), 0);
}
