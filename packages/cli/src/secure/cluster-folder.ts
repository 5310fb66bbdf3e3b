import { createPrivateKey } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  authorityFiles,
  clientFiles,
  encryptKey,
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
import { noSettings, type SharedSettings } from './shared-settings.ts';
import { KeyPassphrases, writeFiles } from '@themisdb/server/env';

type SavedNodeDescription = NodePlace & { readonly profile?: Profile };

/** The saved description of a cluster, used to issue more certificates later. */
export interface ClusterNotes {
  readonly cluster: string;
  readonly nodes: readonly SavedNodeDescription[];
  readonly operators: readonly string[];
  readonly users: readonly string[];
  /** The capabilities of each operator, so that renewed certificates keep them. */
  readonly capabilities?: Readonly<Record<string, readonly string[]>>;
  /** Whether the keys of nodes and operators are written under a passphrase. */
  readonly encryptsKeys?: boolean;
}

/** The folder of the new authorities, while they replace those in `ca`. */
export const nextAuthorities = 'ca-next';
/** OpenSSL derives the key from the passphrase quickly, so a short one could be guessed. */
const passphraseLengthMin = 20;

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
  readonly #passphrases: KeyPassphrases;
  #notes: ClusterNotes;

  private constructor(
    path: string,
    authorities: Authorities,
    notes: ClusterNotes,
    passphrases: KeyPassphrases,
  ) {
    this.#passphrases = passphrases;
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
      keyPassphrases,
    }: {
      readonly nodes: readonly NodePlace[];
      readonly passphrase: string;
      readonly rootKey?: ExternalKey | undefined;
      /** Given if the keys of nodes and operators are to be encrypted. */
      readonly keyPassphrases?: KeyPassphrases | undefined;
    },
  ): ClusterFolder {
    // The folder `ca` may have been moved to a safe place.
    if (['ca', 'node1', notesFile, earlierNotesFile].some((name) => existsSync(join(path, name)))) {
      throw themisError('CONFIG_INVALID', {
        message: `${path} has certificates already: add to it with --in ${path}, or remove it to start over`,
      });
    }
    const authorities = makeAuthorities(cluster, Date.now(), rootKey);
    const notes = {
      cluster,
      nodes,
      operators: [],
      users: [],
      ...(keyPassphrases && { encryptsKeys: true }),
    };
    const folder = new ClusterFolder(
      path,
      authorities,
      notes,
      keyPassphrases ?? new KeyPassphrases(),
    );
    folder.#mustHavePassphrases(['admin']);
    writeFiles(join(path, 'ca'), authorityFiles(authorities, passphrase));
    folder.#note({ nodes });
    for (const [n] of nodes.entries()) folder.#writeNode(n + 1);
    folder.addPerson('operator', 'admin');
    return folder;
  }

  /**
   * @param folder That of the authorities.
   * @throws CONFIG_INVALID if the folder cannot be read or the passphrase is wrong.
   */
  static open(
    path: string,
    passphrase: string,
    passphrases: KeyPassphrases = new KeyPassphrases(),
    folder: string = 'ca',
  ): ClusterFolder {
    const notes = readNotes(path);
    const ca = join(path, folder);
    if (!existsSync(ca)) throw lacking(path, `folder ${folder}`);
    const files = orRefuse(ca, () =>
      readdirSync(ca).map((name) => [name, readFileSync(join(ca, name), 'utf8')]),
    );
    const authorities = openAuthorities(Object.fromEntries(files) as Files, passphrase);
    if (authorities === undefined) {
      throw themisError('CONFIG_INVALID', { message: `the passphrase does not open ${ca}` });
    }
    if (!existsSync(join(path, notesFile)))
      renameSync(join(path, earlierNotesFile), join(path, notesFile));
    return new ClusterFolder(path, authorities, notes, passphrases);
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
  addNode(place: NodePlace, profile: Profile, shared: SharedSettings = noSettings): number {
    this.#passphraseOf(`node${this.nodes.length + 1}`);
    this.#note({ nodes: [...this.nodes, { ...place, profile }] });
    const node = this.nodes.length;
    this.#writeNode(node, { joins: profile.role !== 'router', shared });
    return node;
  }

  /** Issues a client certificate and returns its folder. */
  addPerson(
    kind: 'operator' | 'user',
    name: string,
    capabilities: readonly string[] = ['admin'],
  ): string {
    const ofOtherKind = kind === 'user' ? this.#notes.operators : this.#notes.users;
    if (/^(ca|ca-next|node\d+|cluster-notes)$/.test(name) || ofOtherKind.includes(name)) {
      throw themisError('CONFIG_INVALID', {
        message: `${join(this.path, name)} is reserved for another purpose; give the ${kind} another name`,
      });
    }
    if (kind === 'operator') this.#passphraseOf(name);
    if (kind === 'operator')
      this.#note({ capabilities: { ...this.#notes.capabilities, [name]: capabilities } });
    const list = `${kind}s` as const;
    const others = this.#notes[list].filter((other) => other !== name);
    this.#note({ [list]: [...others, name] });
    return this.#writePerson(kind, name);
  }

  /**
   * Reissues all node and client certificates. Configuration files are not changed.
   * @param keepsTrust Whether the certificates of the authorities stay as they are in each folder.
   * @param except The folders that keep their certificates, such as `olga` or `node4`.
   */
  renew({
    keepsTrust = false,
    encryptsKeys = false,
    except = [],
  }: {
    readonly keepsTrust?: boolean;
    readonly encryptsKeys?: boolean;
    readonly except?: readonly string[];
  } = {}): void {
    if (encryptsKeys) this.#notes = { ...this.#notes, encryptsKeys };
    this.#mustHavePassphrases(this.#notes.operators);
    if (encryptsKeys) this.#note({});
    const select = (files: Files): Files =>
      Object.fromEntries(
        Object.entries(files).filter(
          ([name]) => !keepsTrust || /^(node\.|client\.|url$)/.test(name),
        ),
      );
    for (const [n] of this.nodes.entries())
      if (!except.includes(`node${n + 1}`))
        writeFiles(join(this.path, `node${n + 1}`), select(this.#nodeFiles(n + 1)));
    for (const kind of ['operator', 'user'] as const)
      for (const name of this.#notes[`${kind}s`])
        if (!except.includes(name)) this.#writePerson(kind, name, select);
  }

  /** Fails before anything has been written. */
  #mustHavePassphrases(operators: readonly string[]): void {
    for (const holder of [...this.nodes.map((_, n) => `node${n + 1}`), ...operators])
      this.#passphraseOf(holder);
  }

  /** Returns undefined unless keys are encrypted. @throws CONFIG_INVALID */
  #passphraseOf(holder: string): string | undefined {
    if (this.#notes.encryptsKeys !== true) return undefined;
    const passphrase = this.#passphrases.of(holder);
    if (passphrase.length >= passphraseLengthMin) return passphrase;
    throw themisError('CONFIG_INVALID', {
      message: `the passphrase for the key of ${holder} must have at least ${passphraseLengthMin} characters`,
    });
  }

  #withEncryptedKey(files: Files, name: string, holder: string): Files {
    const passphrase = this.#passphraseOf(holder);
    if (passphrase === undefined) return files;
    return { ...files, [name]: encryptKey(createPrivateKey(files[name]!), passphrase) };
  }

  #writePerson(
    kind: Identity['kind'],
    name: string,
    select: (files: Files) => Files = (all) => all,
  ): string {
    const folder = join(this.path, name);
    const capabilities = kind === 'operator' ? this.#notes.capabilities?.[name] : undefined;
    const identity = { kind, cluster: this.#notes.cluster, name, capabilities };
    const url = `${this.nodes.filter(isMember).map(urlOfPlace).join(',')}\n`;
    const files = { ...clientFiles(this.#authorities, identity, Date.now()), url };
    // The keys of users are for drivers and SDKs, which take no passphrase.
    writeFiles(
      folder,
      select(kind === 'user' ? files : this.#withEncryptedKey(files, 'client.key', name)),
    );
    return folder;
  }

  #writeNode(node: number, { joins = false, shared = noSettings } = {}): void {
    const files = { ...this.#nodeFiles(node), 'themis.yaml': this.#configOf(node, joins, shared) };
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
    const files = nodeFiles(this.#authorities, {
      cluster,
      node,
      hosts,
      profile,
      nowMs: Date.now(),
    });
    return this.#withEncryptedKey(files, 'node.key', `node${node}`);
  }

  #configOf(node: number, joins: boolean, shared: SharedSettings): string {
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
${joins ? '  join: true\n' : ''}${shared.clusterLines}  peers:
${peers.join('')}`;
    return `# Start it in this folder: npx themisdb start --config themis.yaml
host: "${all}"
port: ${port}
certs: .
${profile?.role === 'router' ? 'roles: [router]' : 'data: ./data'}
${shared.lines}${this.nodes.length > 1 ? cluster : ''}`;
  }

  #note(change: Partial<ClusterNotes>): void {
    this.#notes = { ...this.#notes, ...change };
    writeFiles(this.path, { [notesFile]: `${JSON.stringify(this.#notes, undefined, 2)}\n` });
  }
}

/** @throws CONFIG_INVALID */
export function readNotes(path: string): ClusterNotes {
  const names = orRefuse(path, () => readdirSync(path));
  const name = [notesFile, earlierNotesFile].find((each) => names.includes(each));
  if (name === undefined) throw lacking(path, `file ${notesFile}`);
  return orRefuse(join(path, name), () => parseNotes(readFileSync(join(path, name), 'utf8')));
}

function lacking(path: string, part: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `${path} has no ${part}: put it back, or give the folder that themisdb secure has created`,
  });
}

function orRefuse<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const message = `${path} cannot be read: ${(cause as Error).message}`;
    throw themisError('CONFIG_INVALID', { message, cause });
  }
}

function parseNotes(text: string): ClusterNotes {
  const notes = JSON.parse(text) as ClusterNotes;
  if ([notes.nodes, notes.operators, notes.users].every(Array.isArray)) return notes;
  throw new Error('it does not list the nodes, operators and users');
}

function isMember({ profile }: SavedNodeDescription): boolean {
  return profile?.role !== 'router';
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.');
}
