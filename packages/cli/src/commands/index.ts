import type { Command } from 'commander';
import type { Terminal } from '../terminal.ts';

/** Gives a command its flags and what it does; `fail` sets the exit code. */
export type Setup = (command: Command, terminal: Terminal, fail: (code: number) => void) => void;

export interface CommandSpec {
  /** Name and arguments. */
  readonly usage: string;
  readonly description: string;
  /** Whether it changes the cluster, which an operator has to sign. */
  readonly signs?: boolean;
  /** Only the command that runs is loaded: the server takes as long as all others together. */
  readonly load: () => Promise<Setup>;
}

export const commands: Readonly<Record<string, CommandSpec>> = {
  start: {
    usage: 'start',
    description: 'Start one node with all roles: HTTP API and data in one folder.',
    load: async () => (await import('./start.ts')).setupStart,
  },
  'dev-cluster': {
    usage: 'dev-cluster',
    description:
      'Start several nodes on this machine, to play with: kill one, and see what happens.',
    load: async () => (await import('./dev-cluster.ts')).setupDevCluster,
  },
  import: {
    usage: 'import <file>',
    description: 'Load a CSV, JSON or JSONL file into a collection; .gz as well.',
    load: async () => (await import('./import.ts')).setupImport,
  },
  export: {
    usage: 'export [collection]',
    description: 'Write a collection, or the result of a query, as JSONL, JSON or CSV.',
    load: async () => (await import('./export.ts')).setupExport,
  },
  types: {
    usage: 'types',
    description: 'Write TypeScript types for the documents of all collections.',
    load: async () => (await import('./types.ts')).setupTypes,
  },
  backup: {
    usage: 'backup <folder>',
    description: 'Copy the whole database, as it is at one moment, from a running server.',
    load: async () => (await import('./backup.ts')).setupBackup,
  },
  restore: {
    usage: 'restore <folder>',
    description: 'Make a database of a backup, in an empty folder.',
    load: async () => (await import('./restore.ts')).setupRestore,
  },
  shell: {
    usage: 'shell',
    description: 'An interactive AQL shell with history and completion.',
    load: async () => (await import('./shell.ts')).setupShell,
  },
  secure: {
    usage: 'secure [addresses...]',
    description:
      'Make the certificates for a server, or for a cluster on these addresses: everything is encrypted then, and everybody has to prove who they are.',
    load: async () => (await import('./secure.ts')).setupSecure,
  },
  topology: {
    usage: 'topology',
    description: 'Show the nodes, who leads, and how long their certificates are valid.',
    load: async () => (await import('./topology.ts')).setupTopology,
  },
  audit: {
    usage: 'audit <action> [folder]',
    description:
      'Show who changed rights, keys and the cluster, or verify that nobody changed that: show, verify.',
    load: async () => (await import('./audit.ts')).setupAudit,
  },
  encryption: {
    signs: true,
    usage: 'encryption <action> [namespace]',
    description: 'Manage the keys of encrypted attributes: status, rotate, destroy.',
    load: async () => (await import('./encryption.ts')).setupEncryption,
  },
  revoke: {
    signs: true,
    usage: 'revoke <certificate>',
    description: 'Make a certificate worthless, for example of a stolen machine.',
    load: async () => (await import('./revoke.ts')).setupRevoke,
  },
  node: {
    signs: true,
    usage: 'node <action> <id>',
    description: 'Add, remove or replace a node of the cluster, and move its replicas.',
    load: async () => (await import('./node.ts')).setupNode,
  },
  'init-shard': {
    signs: true,
    usage: 'init-shard',
    description: 'Make a node with its data the first one of a cluster that grows.',
    load: async () => (await import('./shard.ts')).setupInitShard,
  },
  'add-shard': {
    signs: true,
    usage: 'add-shard',
    description: 'Add a shard, and a node for it, while everything is served.',
    load: async () => (await import('./shard.ts')).setupAddShard,
  },
  'restore-metadata': {
    signs: true,
    usage: 'restore-metadata',
    description:
      'Fill an etcd or PostgreSQL that has lost the state of the cluster with the copy of the nodes.',
    load: async () => (await import('./restore-metadata.ts')).setupRestoreMetadata,
  },
  rebalance: {
    signs: true,
    usage: 'rebalance [action]',
    description: 'Move ranges of tokens between shards, while everything is served.',
    load: async () => (await import('./rebalance.ts')).setupRebalance,
  },
  'rebalance-status': {
    usage: 'rebalance-status',
    description: 'Show what moves between shards and nodes, and how long it will take.',
    load: async () => (await import('./rebalance.ts')).setupRebalanceStatus,
  },
  'verify-shards': {
    usage: 'verify-shards',
    description: 'Check every replica on every node: checksums, indexes, counts.',
    load: async () => (await import('./verify-shards.ts')).setupVerifyShards,
  },
  console: {
    usage: 'console',
    description: 'Print an address that opens the web console, logged in as you are here.',
    load: async () => (await import('./console.ts')).setupConsole,
  },
  login: {
    usage: 'login [user]',
    description: 'Log in to a server that has users; other commands use the login from then on.',
    load: async () => (await import('./login.ts')).setupLogin,
  },
  logout: {
    usage: 'logout',
    description: 'End the login.',
    load: async () => (await import('./login.ts')).setupLogout,
  },
  user: {
    usage: 'user <action> [name]',
    description:
      'Manage users: list, add, grant, password, remove. The first one is the administrator; from then on everybody has to log in.',
    load: async () => (await import('./user.ts')).setupUser,
  },
  role: {
    usage: 'role <action> [name]',
    description: 'Manage roles of your own: list, set, remove.',
    load: async () => (await import('./role.ts')).setupRole,
  },
  key: {
    usage: 'key <action> [id]',
    description: 'Manage API keys, by which programs log in: list, add, remove.',
    load: async () => (await import('./key.ts')).setupKey,
  },
  sim: {
    usage: 'sim',
    description:
      'Try to break a group of replicas: whole nodes on simulated time, network and disks, with faults drawn from a seed. A seed that fails does so again.',
    load: async () => (await import('./sim.ts')).setupSim,
  },
};
