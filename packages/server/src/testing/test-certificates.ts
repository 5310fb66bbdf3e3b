import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  clientFiles,
  makeAuthorities,
  nodeFiles,
  type Authorities,
  type Files,
  type Profile,
} from '@themisdb/pki';

/** The certificates of a cluster named `test`, in a folder. */
export class TestCertificates {
  readonly authorities: Authorities;
  /** The certificate extensions for each node ID. They apply to certificates issued after they are set. */
  readonly profiles: Map<number, Profile> = new Map<number, Profile>();
  readonly #folder: string;

  constructor(folder: string, authorities: Authorities = makeAuthorities('test', Date.now())) {
    this.#folder = folder;
    this.authorities = authorities;
  }

  /** Creates a node's certificate folder, or renews its certificate, and returns the folder's path. */
  node(node: number, { nowMs = Date.now(), cluster = 'test' } = {}): string {
    const hosts = ['localhost', '127.0.0.1'];
    const files = nodeFiles(this.authorities, {
      cluster,
      node,
      hosts,
      nowMs,
      profile: this.profiles.get(node),
    });
    return this.#write(`node${node}`, files);
  }

  /**
   * Returns the TLS options with which `node:https` or `undici` presents a client certificate and
   * verifies the server.
   */
  client(
    kind: 'operator' | 'user',
    name: string,
    { nowMs = Date.now(), capabilities }: { nowMs?: number; capabilities?: readonly string[] } = {},
  ): { readonly cert: string; readonly key: string; readonly ca: string } {
    const files = clientFiles(
      this.authorities,
      { kind, cluster: 'test', name, capabilities },
      nowMs,
    );
    return { cert: files['client.crt']!, key: files['client.key']!, ca: files['root.crt']! };
  }

  #write(name: string, files: Files): string {
    const folder = join(this.#folder, name);
    mkdirSync(folder, { recursive: true });
    for (const [file, text] of Object.entries(files)) {
      writeFileSync(join(folder, file), text, { mode: file.endsWith('.key') ? 0o600 : 0o644 });
    }
    return folder;
  }
}
