/** Where a node stands. Nodes without a datacenter or rack share one; each without a machine has its own. */
export interface Locality {
  readonly datacenter?: string | undefined;
  readonly rack?: string | undefined;
  readonly machine?: string | undefined;
}

export const localityFields = ['datacenter', 'rack', 'machine'] as const;

/** The things that a node fails together with, widest first. */
export function domainsOf(
  node: Locality & { readonly id: number },
): readonly [string, string, string] {
  const { id, datacenter = '', rack = '', machine } = node;
  return [datacenter, `${datacenter}\n${rack}`, machine ?? `\n${id}`];
}

/** Sharing a machine is worst. After that, another datacenter is worth more than another rack. */
const weights = [100, 1, 10_000];

/** How likely two nodes are to fail together; only the order of sums has a meaning. */
export function closeness(a: readonly string[], b: readonly string[]): number {
  return weights.reduce((sum, weight, level) => sum + (a[level] === b[level] ? weight : 0), 0);
}
