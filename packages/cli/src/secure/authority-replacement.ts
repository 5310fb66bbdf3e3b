/**
 * Replaces the certificate authorities of a running cluster, in three rounds. Each must reach all nodes before the next begins.
 *
 * 1. New authorities are made in `ca-next`. Nodes and clients trust them beside the old ones.
 * 2. All nodes and people get certificates from the new authorities, unless theirs were revoked.
 * 3. Nodes and clients stop trusting the old ones, and `ca-next` becomes `ca`.
 *
 * Any round can be repeated, also after an interruption. None needs the old keys, which may be lost.
 */
import type { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  authorityFiles,
  authorityNames,
  isIssuedBy,
  makeAuthorities,
  readCertificates,
  type ExternalKey,
} from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { writeFiles, type KeyPassphrases } from '@themisdb/server/env';
import type { NodePlace } from './addresses.ts';
import { ClusterFolder, nextAuthorities, readNotes, type ClusterNotes } from './cluster-folder.ts';

export type Round = 1 | 2 | 3;

type NumberedNode = NodePlace & { readonly node: number };

const trustFiles = Object.values(authorityNames).map((name) => `${name}.crt`);

export class AuthorityReplacement {
  readonly path: string;
  readonly #notes: ClusterNotes;
  readonly #passphrases: KeyPassphrases;

  /** @throws CONFIG_INVALID unless `themisdb secure` has made the folder. */
  constructor(path: string, passphrases: KeyPassphrases) {
    this.path = path;
    this.#notes = readNotes(path);
    this.#passphrases = passphrases;
  }

  get nodes(): readonly NumberedNode[] {
    return this.#notes.nodes.map((place, n) => ({ ...place, node: n + 1 }));
  }

  get routers(): readonly NumberedNode[] {
    return this.nodes.filter(({ node }) => this.#notes.nodes[node - 1]!.profile?.role === 'router');
  }

  get hasBegun(): boolean {
    return existsSync(join(this.path, nextAuthorities));
  }

  /** The folder appears at once, so that it is never incomplete. */
  begin(passphrase: string, rootKey: ExternalKey | undefined): void {
    const [folder, draft] = [nextAuthorities, `${nextAuthorities}.new`].map((name) =>
      join(this.path, name),
    );
    writeFiles(
      draft!,
      authorityFiles(makeAuthorities(this.#notes.cluster, Date.now(), rootKey), passphrase),
    );
    renameSync(draft!, folder!);
  }

  /** Returns the folders whose certificates have one of these serial numbers. */
  holdersOf(serials: readonly string[]): string[] {
    const numbers = new Set(serials.map((serial) => BigInt(`0x${serial}`)));
    return this.#certificates().flatMap(([holder, own]) =>
      own !== undefined && numbers.has(BigInt(`0x${own.serialNumber}`)) ? holder : [],
    );
  }

  /** Whether a folder other than these still has a certificate of the old authorities. */
  needsCertificates(except: readonly string[]): boolean {
    return this.#certificates().some(
      ([holder, own]) =>
        !except.includes(holder) &&
        (own === undefined || !this.#wanted().some((authority) => isIssuedBy(own, authority))),
    );
  }

  #certificates(): (readonly [holder: string, own: X509Certificate | undefined])[] {
    const { operators, users } = this.#notes;
    const ownIn = (holder: string, file: string) =>
      [holder, this.#read(`${holder}/${file}`)[0]] as const;
    return [
      ...this.nodes.map(({ node }) => ownIn(`node${node}`, 'node.crt')),
      ...[...operators, ...users].map((name) => ownIn(name, 'client.crt')),
    ];
  }

  reissue(passphrase: string, except: readonly string[]): void {
    ClusterFolder.open(this.path, passphrase, this.#passphrases, nextAuthorities).renew({
      keepsTrust: true,
      except,
    });
  }

  /** Writes the authorities that the nodes and the clients are to trust. */
  writeTrust(round: Round): void {
    const { operators, users } = this.#notes;
    const write = (folder: string, names: readonly string[]): void => {
      const texts = names.map((name) => {
        const kept = round === 3 ? [] : this.#read(`${folder}/${name}`);
        return [
          name,
          [...new Set([...kept, ...this.#wanted([name])].map(String))].join(''),
        ] as const;
      });
      writeFiles(join(this.path, folder), Object.fromEntries(texts));
    };
    for (const { node } of this.nodes) write(`node${node}`, trustFiles);
    for (const name of [...operators, ...users]) write(name, ['root.crt']);
    if (round < 3 || !this.hasBegun) return;
    rmSync(join(this.path, 'ca'), { recursive: true, force: true });
    renameSync(join(this.path, nextAuthorities), join(this.path, 'ca'));
  }

  /** Says what a node with these certificates lacks to have finished a round. */
  lackOf(
    round: Round,
    trusted: readonly X509Certificate[],
    own: X509Certificate,
  ): string | undefined {
    const wanted = this.#wanted();
    const isIn =
      (all: readonly X509Certificate[]) =>
      (one: X509Certificate): boolean =>
        all.some(({ fingerprint256 }) => fingerprint256 === one.fingerprint256);
    if (!wanted.every(isIn(trusted))) return 'does not trust the new authorities yet';
    if (round > 1 && !wanted.some((authority) => isIssuedBy(own, authority)))
      return 'still has its old certificate';
    return round === 3 && !trusted.every(isIn(wanted))
      ? 'still trusts the old authorities'
      : undefined;
  }

  /** The certificates of the new authorities. After round 3, those are the present ones. */
  #wanted(files: readonly string[] = trustFiles): X509Certificate[] {
    const found = files.flatMap((name) =>
      this.#read(`${this.hasBegun ? nextAuthorities : 'ca'}/${name}`),
    );
    if (found.length === files.length) return found;
    throw themisError('CONFIG_INVALID', {
      message: `${this.path} has no new authorities; run round 1 first`,
    });
  }

  #read(file: string): X509Certificate[] {
    const path = join(this.path, file);
    return (existsSync(path) ? readCertificates(readFileSync(path, 'utf8')) : undefined) ?? [];
  }
}
