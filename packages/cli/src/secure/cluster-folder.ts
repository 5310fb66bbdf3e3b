import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  authorityFiles,
  clientFiles,
  makeAuthorities,
  nodeFiles,
  openAuthorities,
  revocationList,
  type Authorities,
  type ExternalKey,
  type Files,
  type Identity,
  type Profile,
  type RevokedCertificate,
} from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { urlOfPlace, withPort, type NodePlace } from './addresses.ts';
import { writeFiles } from '@themisdb/server/env';

type SavedNodeDescription = NodePlace & { readonly profile?: Profile };

/** The saved description of a cluster, used to issue more certificates later. */
interface SavedClusterDescription {
  readonly cluster: string;
  readonly nodes: readonly SavedNodeDescription[];
  readonly operators: readonly string[];
  readonly users: readonly string[];
  /** The capabilities of each operator, so that renewed certificates keep them. */
  readonly capabilities?: Readonly<Record<string, readonly string[]>>;
}

const notesFile = 'cluster-notes';
/** The name that the first builds gave it. */
const earlierNotesFile = 'cluster.json';

/**
 * The output folder of `themisdb secure`: one subfolder per node and per user, and `ca` with the
 * certificate authorities, whose keys are encrypted.
 */
export class ClusterFolder {
  readonly path: string;
  readonly #authorities: Authorities;
  #notes: SavedClusterDescription;

  private constructor(path: string, authorities: Authorities, notes: SavedClusterDescription) {
    this.path = path;
    this.#authorities = authorities;
    this.#notes = notes;
  }

  /** @throws CONFIG_INVALID if the folder already has certificates. */
  static create(
    path: string,
    cluster: string,
    {
      nodes,
      passphrase,
      rootKey,
    }: {
      readonly nodes: readonly NodePlace[];
      readonly passphrase: string;
      readonly rootKey?: ExternalKey | undefined;
    },
  ): ClusterFolder {
    // The folder `ca` may have been moved to a safe place.
    if (['ca', 'node1', notesFile, earlierNotesFile].some((name) => existsSync(join(path, name)))) {
      throw themisError('CONFIG_INVALID', {
        message: `${path} has certificates already: add to it with --in ${path}, or remove it to start over`,
      });
    }
    const authorities = makeAuthorities(cluster, Date.now(), rootKey);
    const notes = { cluster, nodes: [], operators: [], users: [] };
    const folder = new ClusterFolder(path, authorities, notes);
    writeFiles(join(path, 'ca'), authorityFiles(authorities, passphrase));
    folder.#note({ nodes });
    for (const [n] of nodes.entries()) folder.#writeNode(n + 1);
    folder.addPerson('operator', 'admin');
    return folder;
  }

  /** @throws CONFIG_INVALID if the folder cannot be read or the passphrase is wrong. */
  static open(path: string, passphrase: string): ClusterFolder {
    const names = orRefuse(path, () => readdirSync(path));
    const notesName = [notesFile, earlierNotesFile].find((name) => names.includes(name));
    if (notesName === undefined || !names.includes('ca')) {
      throw themisError('CONFIG_INVALID', {
        message: `${path} has no ${notesName === undefined ? `file ${notesFile}` : 'folder ca'}: put it back, or give the folder that themisdb secure has created`,
      });
    }
    const [ca, notesPath] = [join(path, 'ca'), join(path, notesName)];
    const files = orRefuse(ca, () =>
      readdirSync(ca).map((name) => [name, readFileSync(join(ca, name), 'utf8')]),
    );
    const authorities = openAuthorities(Object.fromEntries(files) as Files, passphrase);
    if (authorities === undefined) {
      throw themisError('CONFIG_INVALID', { message: `the passphrase does not open ${ca}` });
    }
    const notes = orRefuse(notesPath, () => parseNotes(readFileSync(notesPath, 'utf8')));
    if (notesName !== notesFile) renameSync(notesPath, join(path, notesFile));
    return new ClusterFolder(path, authorities, notes);
  }

  /** Writes `crl.pem`, with one list for each issuing authority. A revocation does not name its issuer, so each list has all. */
  writeRevocations(revoked: readonly RevokedCertificate[]): void {
    const { node, operator, user } = this.#authorities;
    writeFiles(this.path, {
      'crl.pem': [node, operator, user]
        .map((each) => revocationList(each, revoked, Date.now()))
        .join(''),
    });
  }

  get nodes(): readonly SavedNodeDescription[] {
    return this.#notes.nodes;
  }

  /** Creates the folder for a new node and returns the node's id. */
  addNode(place: NodePlace, profile: Profile): number {
    this.#note({ nodes: [...this.nodes, { ...place, profile }] });
    const node = this.nodes.length;
    this.#writeNode(node, { joins: profile.role !== 'router' });
    return node;
  }

  /** Issues a client certificate and returns its folder. */
  addPerson(
    kind: 'operator' | 'user',
    name: string,
    capabilities: readonly string[] = ['admin'],
  ): string {
    const ofOtherKind = kind === 'user' ? this.#notes.operators : this.#notes.users;
    if (/^(ca|node\d+|cluster-notes)$/.test(name) || ofOtherKind.includes(name)) {
      throw themisError('CONFIG_INVALID', {
        message: `${join(this.path, name)} is reserved for another purpose; give the ${kind} another name`,
      });
    }
    if (kind === 'operator')
      this.#note({ capabilities: { ...this.#notes.capabilities, [name]: capabilities } });
    const list = `${kind}s` as const;
    const others = this.#notes[list].filter((other) => other !== name);
    this.#note({ [list]: [...others, name] });
    return this.#writePerson(kind, name);
  }

  /** Reissues all node and client certificates. Configuration files are not changed. */
  renew(): void {
    for (const [n] of this.nodes.entries()) {
      writeFiles(join(this.path, `node${n + 1}`), this.#nodeFiles(n + 1));
    }
    for (const name of this.#notes.operators) this.#writePerson('operator', name);
    for (const name of this.#notes.users) this.#writePerson('user', name);
  }

  #writePerson(kind: Identity['kind'], name: string): string {
    const folder = join(this.path, name);
    const capabilities = kind === 'operator' ? this.#notes.capabilities?.[name] : undefined;
    const identity = { kind, cluster: this.#notes.cluster, name, capabilities };
    const url = `${this.nodes.filter(isMember).map(urlOfPlace).join(',')}\n`;
    writeFiles(folder, { ...clientFiles(this.#authorities, identity, Date.now()), url });
    return folder;
  }

  #writeNode(node: number, { joins = false } = {}): void {
    const files = { ...this.#nodeFiles(node), 'themis.yaml': this.#configOf(node, joins) };
    writeFiles(join(this.path, `node${node}`), files);
  }

  #nodeFiles(node: number): Files {
    const { cluster } = this.#notes;
    const { host, profile } = this.nodes[node - 1]!;
    const local = isLoopback(host) ? [hostname().toLowerCase()] : [];
    const hosts = [
      ...new Set([
        host,
        `node-${String(node).padStart(3, '0')}.themis.local`,
        'localhost',
        '127.0.0.1',
        '::1',
        ...local,
      ]),
    ];
    return nodeFiles(this.#authorities, { cluster, node, hosts, profile, nowMs: Date.now() });
  }

  #configOf(node: number, joins: boolean): string {
    const { host, port, peerPort, profile } = this.nodes[node - 1]!;
    const all = isLoopback(host) ? host : '0.0.0.0';
    const peers = this.nodes.map((place, n) =>
      !isMember(place)
        ? ''
        : `    - { id: ${n + 1}, address: "${withPort(place.host, place.peerPort)}", url: "${urlOfPlace(place)}" }\n`,
    );
    const cluster = `cluster:
  id: ${this.#notes.cluster}
  node: ${node}
  listen: "${withPort(all, peerPort)}"
${joins ? '  join: true\n' : ''}  peers:
${peers.join('')}`;
    return `# Start it in this folder: npx themisdb start --config themis.yaml
host: "${all}"
port: ${port}
certs: .
${profile?.role === 'router' ? 'roles: [router]' : 'data: ./data'}
${this.nodes.length > 1 ? cluster : ''}`;
  }

  #note(change: Partial<SavedClusterDescription>): void {
    this.#notes = { ...this.#notes, ...change };
    writeFiles(this.path, { [notesFile]: `${JSON.stringify(this.#notes, undefined, 2)}\n` });
  }
}

function orRefuse<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const message = `${path} cannot be read: ${(cause as Error).message}`;
    throw themisError('CONFIG_INVALID', { message, cause });
  }
}

function parseNotes(text: string): SavedClusterDescription {
  const notes = JSON.parse(text) as SavedClusterDescription;
  if ([notes.nodes, notes.operators, notes.users].every(Array.isArray)) return notes;
  throw new Error('it does not list the nodes, operators and users');
}

function isMember({ profile }: SavedNodeDescription): boolean {
  return profile?.role !== 'router';
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.');
}
