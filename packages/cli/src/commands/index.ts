import type { Command } from 'commander';
import type { Terminal } from '../terminal.ts';

/** Defines a command's flags and action. `fail` sets the exit code. */
export type Setup = (command: Command, terminal: Terminal, fail: (code: number) => void) => void;

export interface CommandSpec {
  /** Name and arguments. */
  readonly usage: string;
  readonly description: string;
  /** Whether the command changes the cluster, so that an operator must sign its requests. */
  readonly signs?: boolean;
  /** Whether `--data` makes the command work on a folder instead of a server. On demand, the command opens it itself. */
  readonly takesFolder?: true | 'on demand';
  /**
   * Loads the command's implementation. Commands are loaded on demand to keep startup fast: the server alone
   * takes as long to load as all other commands together.
   */
  readonly load: () => Promise<Setup>;
}

/** The commands under their headings, in the order of `themisdb --help`. */
export const commandGroups: Readonly<Record<string, Readonly<Record<string, CommandSpec>>>> = {
  'Get started': {
    start: {
      usage: 'start',
      description: 'Serve a data folder: SQL, the HTTP API and the console, on one port.',
      load: async () => (await import('./start.ts')).setupStart,
    },
    run: {
      usage: 'run <command...>',
      description:
        'Run a program, such as drizzle-kit or psql, with DATABASE_URL set to a data folder.',
      load: async () => (await import('./run.ts')).setupRun,
    },
    shell: {
      usage: 'shell',
      description: 'Start an interactive shell for SQL and AQL, with history and completion.',
      takesFolder: true,
      load: async () => (await import('./shell.ts')).setupShell,
    },
    console: {
      usage: 'console',
      description:
        'Print a URL that opens the web console with your current login, or on a data folder.',
      takesFolder: true,
      load: async () => (await import('./console.ts')).setupConsole,
    },
    import: {
      usage: 'import <file>',
      description: 'Import a CSV, JSON, JSONL, Parquet or Arrow file into a table or a collection.',
      takesFolder: true,
      load: async () => (await import('./import.ts')).setupImport,
    },
  },
  Develop: {
    export: {
      usage: 'export [collection]',
      description: 'Export a collection or a query result as JSONL, JSON, CSV, Parquet or Arrow.',
      takesFolder: true,
      load: async () => (await import('./export.ts')).setupExport,
    },
    types: {
      usage: 'types',
      description: 'Generate TypeScript types for the documents of all collections.',
      takesFolder: true,
      load: async () => (await import('./types.ts')).setupTypes,
    },
    mcp: {
      usage: 'mcp',
      description:
        'Let a coding agent read the schema, query the data and search the documentation, by the Model Context Protocol.',
      takesFolder: 'on demand',
      load: async () => (await import('./mcp.ts')).setupMcp,
    },
    migrate: {
      usage: 'migrate',
      description: 'Move a PostgreSQL database here while it is in use.',
      load: async () => (await import('./migrate.ts')).setupMigrate,
    },
    'dev-cluster': {
      usage: 'dev-cluster',
      description: 'Start a cluster on this machine for development and failover experiments.',
      load: async () => (await import('./dev-cluster.ts')).setupDevCluster,
    },
    alter: {
      usage: 'alter <collection> <change>',
      description:
        'Rename a collection, or add, drop, rename and change its columns and constraints.',
      load: async () => (await import('./alter.ts')).setupAlter,
    },
    'create-index': {
      usage: 'create-index <collection> <fields...>',
      description: 'Create a persistent index while reads and writes continue.',
      load: async () => (await import('./alter.ts')).setupCreateIndex,
    },
    'drop-namespace': {
      usage: 'drop-namespace <name>',
      description: 'Drop a namespace with all its collections, graphs and analyzers.',
      load: async () => (await import('./alter.ts')).setupDropNamespace,
    },
  },
  'Users and security': {
    login: {
      usage: 'login [user]',
      description: 'Log in to a server and save the login for other commands.',
      load: async () => (await import('./login.ts')).setupLogin,
    },
    logout: {
      usage: 'logout',
      description: 'Log out and remove the saved login.',
      load: async () => (await import('./login.ts')).setupLogout,
    },
    user: {
      usage: 'user <action> [name]',
      description: 'List, add and remove users, and change their roles and passwords.',
      takesFolder: true,
      load: async () => (await import('./user.ts')).setupUser,
    },
    role: {
      usage: 'role <action> [name]',
      description: 'List roles, or set or remove a custom role.',
      load: async () => (await import('./role.ts')).setupRole,
    },
    key: {
      usage: 'key <action> [id]',
      description: 'List, add and remove API keys for applications.',
      load: async () => (await import('./key.ts')).setupKey,
    },
    secure: {
      usage: 'secure [addresses...]',
      description:
        'Create a certificate authority and certificates for a server or cluster, to enable TLS and require authentication.',
      load: async () => (await import('./secure.ts')).setupSecure,
    },
    'replace-authorities': {
      usage: 'replace-authorities <folder>',
      description: 'Replace the certificate authorities of a running cluster, in three rounds.',
      load: async () => (await import('./replace-authorities.ts')).setupReplaceAuthorities,
    },
    'issue-certificate': {
      usage: 'issue-certificate',
      description:
        'Issue the certificate of the node on this host, for example in an init container.',
      load: async () => (await import('./issue-certificate.ts')).setupIssueCertificate,
    },
    revoke: {
      signs: true,
      usage: 'revoke <certificate>',
      description: 'Revoke a certificate, for example after a machine was stolen.',
      load: async () => (await import('./revoke.ts')).setupRevoke,
    },
    crl: {
      usage: 'crl <folder>',
      description:
        'Publish the revoked certificates as signed revocation lists, for other software.',
      load: async () => (await import('./crl.ts')).setupCrl,
    },
    encryption: {
      signs: true,
      usage: 'encryption <action> [namespace]',
      description:
        'Show the status of the keys for encrypted attributes, or rotate or destroy them.',
      load: async () => (await import('./encryption.ts')).setupEncryption,
    },
    audit: {
      usage: 'audit <action> [folder]',
      description: 'Print the audit log (show), or check it for tampering (verify).',
      load: async () => (await import('./audit.ts')).setupAudit,
    },
  },
  'Backups and standbys': {
    backup: {
      usage: 'backup <action> [target]',
      description: 'Take, schedule, list and verify backups in a folder or in S3.',
      takesFolder: true,
      load: async () => (await import('./backup.ts')).setupBackup,
    },
    restore: {
      usage: 'restore [target]',
      description:
        'Restore a collection, a namespace or everything, into the running cluster or an empty folder, up to a point in time.',
      load: async () => (await import('./restore.ts')).setupRestore,
    },
    standby: {
      usage: 'standby',
      description:
        'Make this cluster a standby of another, or show its lag and that of subscriptions and slots.',
      load: async () => (await import('./standby.ts')).setupStandby,
    },
    promote: {
      usage: 'promote',
      description: 'Make a standby writable.',
      load: async () => (await import('./standby.ts')).setupPromote,
    },
  },
  Monitor: {
    doctor: {
      usage: 'doctor',
      description: 'Check the health of the cluster, and show what is wrong and what to do.',
      load: async () => (await import('./doctor.ts')).setupDoctor,
    },
    sessions: {
      usage: 'sessions',
      description: 'List the SQL sessions of the cluster with their blockers, or end one.',
      load: async () => (await import('./sessions.ts')).setupSessions,
    },
    statements: {
      usage: 'statements',
      description:
        'Show the most expensive statements of the whole cluster, with plans and index advice.',
      load: async () => (await import('./statements.ts')).setupStatements,
    },
    'slow-queries': {
      usage: 'slow-queries',
      description: 'Show the slow-query log of the whole cluster, newest first.',
      load: async () => (await import('./statements.ts')).setupSlowQueries,
    },
    sizes: {
      usage: 'sizes',
      description:
        'Show the sizes of collections, indexes and shards, and the free disk space of each node.',
      load: async () => (await import('./sizes.ts')).setupSizes,
    },
    erase: {
      usage: 'erase <collection> <key>',
      description:
        'Erase a person from all models, the history, the files and later restores, and print a signed receipt.',
      load: async () => (await import('./erase.ts')).setupErase,
    },
    erasures: {
      usage: 'erasures [id]',
      description: 'List the erasures of a namespace, or wait for the receipt of one.',
      load: async () => (await import('./erase.ts')).setupErasures,
    },
    jobs: {
      usage: 'jobs',
      description:
        'List the backups, restores, index builds, migrations, key rotations and range moves of the cluster, or cancel one.',
      load: async () => (await import('./jobs.ts')).setupJobs,
    },
    'log-level': {
      signs: true,
      usage: 'log-level <level>',
      description: 'Change the log level of all nodes without a restart.',
      load: async () => (await import('./log-level.ts')).setupLogLevel,
    },
    debug: {
      usage: 'debug <action> [file]',
      description:
        'Collect diagnostics from all nodes into an archive for a bug report (zip). Secrets and user data are left out.',
      load: async () => (await import('./debug.ts')).setupDebug,
    },
  },
  'Run a cluster': {
    topology: {
      usage: 'topology',
      description:
        'Show the nodes of the cluster, the leaders, and the expiry dates of the node certificates.',
      load: async () => (await import('./topology.ts')).setupTopology,
    },
    'init-cluster': {
      signs: true,
      usage: 'init-cluster',
      description: 'Form a new cluster although some of its initial nodes are not running.',
      load: async () => (await import('./init-cluster.ts')).setupInitCluster,
    },
    'init-shard': {
      signs: true,
      usage: 'init-shard',
      description: 'Turn a standalone node, with its data, into the first node of a cluster.',
      load: async () => (await import('./shard.ts')).setupInitShard,
    },
    'add-shard': {
      signs: true,
      usage: 'add-shard',
      description: 'Add a shard, and optionally a node for it, without downtime.',
      load: async () => (await import('./shard.ts')).setupAddShard,
    },
    node: {
      signs: true,
      usage: 'node <action> <id>',
      description: 'Add, remove or replace a node of the cluster, and move its replicas.',
      load: async () => (await import('./node.ts')).setupNode,
    },
    scale: {
      signs: true,
      usage: 'scale <nodes>',
      description: 'Grow or shrink a cluster whose nodes find each other by their host names.',
      load: async () => (await import('./scale.ts')).setupScale,
    },
    rebalance: {
      signs: true,
      usage: 'rebalance [action]',
      description: 'Move token ranges, tenants or tables between shards without downtime.',
      load: async () => (await import('./rebalance.ts')).setupRebalance,
    },
    'rebalance-status': {
      usage: 'rebalance-status',
      description: 'Show the progress and remaining time of range and replica moves.',
      load: async () => (await import('./rebalance.ts')).setupRebalanceStatus,
    },
    place: {
      usage: 'place',
      description: 'Keep a namespace or a tenant in a region, or list the placement policies.',
      load: async () => (await import('./place.ts')).setupPlace,
    },
    colocate: {
      usage: 'colocate <namespace>',
      description: 'Keep all data of a namespace on one shard.',
      load: async () => (await import('./alter.ts')).setupColocate,
    },
    upgrade: {
      signs: true,
      usage: 'upgrade [action]',
      description: 'Show the progress of a rolling upgrade (status), or complete it (finalize).',
      load: async () => (await import('./upgrade.ts')).setupUpgrade,
    },
  },
  'Verify and repair': {
    scrub: {
      usage: 'scrub',
      description: 'Verify the checksums of all data files, and repair damage from other replicas.',
      load: async () => (await import('./scrub.ts')).setupScrub,
    },
    'verify-shards': {
      usage: 'verify-shards',
      description: 'Verify the checksums, indexes and counts of every replica on every node.',
      load: async () => (await import('./verify-shards.ts')).setupVerifyShards,
    },
    clock: {
      signs: true,
      usage: 'clock [action]',
      description:
        'Show the clocks of all nodes (status), or confirm that the time is correct after a clock jump (confirm).',
      load: async () => (await import('./clock.ts')).setupClock,
    },
    recover: {
      signs: true,
      usage: 'recover',
      description:
        'Continue from the surviving nodes after shards have permanently lost their majority. Writes may be lost.',
      load: async () => (await import('./recover.ts')).setupRecover,
    },
    'restore-metadata': {
      signs: true,
      usage: 'restore-metadata',
      description:
        'Restore lost cluster metadata to etcd or PostgreSQL from the copy that the nodes keep.',
      load: async () => (await import('./restore-metadata.ts')).setupRestoreMetadata,
    },
    sim: {
      usage: 'sim',
      description:
        'Test replication by deterministic simulation: run nodes on a simulated clock, network and disks, and inject faults. Every failure can be reproduced from its seed.',
      load: async () => (await import('./sim.ts')).setupSim,
    },
  },
};
