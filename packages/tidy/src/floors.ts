/**
 * The import rules of a package. It may import packages on lower floors (layers), plus those named in
 * `beside`. Only tests may import test-only packages.
 */
export interface PackageRule {
  readonly floor: number;
  /** Same-floor packages it may import. */
  readonly beside?: readonly string[];
  /** When given, the only workspace packages it may import. */
  readonly only?: readonly string[];
  /** Node built-ins it may import: true for all. */
  readonly node?: true | readonly string[];
  /** Whether shipped packages are forbidden to import it, except those in `usedBy`. */
  readonly testOnly?: true;
  /** Shipped packages that offer a test-only package to users, as a command of their own. */
  readonly usedBy?: readonly string[];
}

export const floors: Readonly<Record<string, PackageRule>> = {
  base: { floor: 0 },
  protocol: { floor: 0, beside: ['base'] },
  // Browsers get another checksum than zlib's, by a condition in the manifest.
  kv: { floor: 1, node: ['node:zlib'] },
  columnar: { floor: 1 },
  raft: { floor: 1 },
  sharding: { floor: 1 },
  aql: { floor: 1 },
  sql: { floor: 1 },
  files: { floor: 1, only: ['base', 'protocol'] },
  catalog: { floor: 1, beside: ['sharding'] },
  pki: { floor: 1, node: true },
  'kv-rocksdb': { floor: 2, node: true },
  wal: { floor: 2 },
  pgwire: { floor: 2, only: ['base', 'protocol', 'sql'] },
  storage: { floor: 2, beside: ['wal'] },
  channel: { floor: 2, only: ['base', 'protocol'] },
  // Only `metadata/servers` uses Node; the main export is pure.
  metadata: { floor: 3, node: true },
  coordinator: { floor: 3 },
  models: { floor: 3 },
  expression: { floor: 3, beside: ['models'] },
  planner: { floor: 3, beside: ['models', 'expression'] },
  query: { floor: 3, beside: ['models', 'expression', 'planner'] },
  arrow: { floor: 3, beside: ['models'] },
  replication: { floor: 4 },
  cluster: { floor: 4, beside: ['replication'] },
  database: { floor: 4 },
  'sql-session': { floor: 4, beside: ['database'] },
  graphql: { floor: 4, beside: ['database'] },
  auth: { floor: 4, beside: ['cluster', 'database'], node: ['node:crypto', 'node:fs/promises'] },
  backup: { floor: 4, beside: ['auth', 'cluster', 'database'], node: true },
  server: { floor: 5, node: true },
  client: { floor: 5, only: ['base', 'protocol', 'sharding', 'aql', 'channel'], node: true },
  cli: { floor: 5, beside: ['server', 'client'], node: true },
  themisdb: { floor: 6, node: true },
  // The apps run in the browser.
  admin: { floor: 7, only: ['client', 'aql', 'protocol', 'files'] },
  playground: { floor: 8 },
  testing: { floor: 3, node: true, testOnly: true },
  // The simulator is marked test-only so that it may import `testing`, although `themisdb sim` offers
  // it to users.
  simulator: {
    floor: 5,
    beside: ['server', 'client'],
    node: true,
    testOnly: true,
    usedBy: ['cli'],
  },
  tidy: { floor: 7, node: true, testOnly: true },
};
