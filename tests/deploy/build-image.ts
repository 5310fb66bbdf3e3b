import {
  cpSync,
  existsSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from './programs.ts';

/** Vitest's global setup: leaves the image's `root/`, `config.json` and `image.tar` in the folder THEMIS_TEST_IMAGE. */
export async function setup(): Promise<() => void> {
  if (process.getuid?.() !== 0) throw new Error('these tests need Linux and root, for namespaces');
  const scratch = mkdtempSync(join(tmpdir(), 'themis-image-'));
  const image = (process.env['THEMIS_TEST_IMAGE'] ??= join(scratch, 'image'));
  if (!existsSync(image)) await build(scratch, image);
  return () => rmSync(scratch, { recursive: true, force: true });
}

async function build(scratch: string, image: string): Promise<void> {
  const storage = ['--root', join(scratch, 'storage'), '--runroot', join(scratch, 'run')];
  const buildah = async (...args: readonly string[]): Promise<string> =>
    (await run('buildah', ...storage, '--storage-driver', 'vfs', ...args)).trim();

  // The base image is equivalent to node:24-slim, and needs no image registry.
  const base = await buildah('from', 'scratch');
  const files = await buildah('mount', base);
  await run('debootstrap', '--variant=minbase', 'bookworm', files);
  cpSync(process.execPath, join(files, 'usr/local/bin/node'));
  const npm = dirname(dirname(realpathSync((await run('which', 'npm')).trim())));
  cpSync(npm, join(files, 'usr/local/lib/node_modules/npm'), { recursive: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(files, 'usr/local/bin/npm'));
  const registry = (await run('npm', 'config', 'get', 'registry')).trim();
  const variables = ['PATH=/usr/local/bin:/usr/sbin:/usr/bin', `npm_config_registry=${registry}`];
  const authorities = process.env['NODE_EXTRA_CA_CERTS'];
  if (authorities !== undefined) {
    cpSync(authorities, join(files, 'etc/extra-ca.crt'), { dereference: true });
    variables.push('NODE_EXTRA_CA_CERTS=/etc/extra-ca.crt');
  }
  await buildah('config', ...variables.flatMap((each) => ['--env', each]), base);
  await buildah('commit', '--rm', base, 'localhost/base');

  const flags = [
    '--isolation',
    'chroot',
    '--format',
    'docker',
    '--build-arg',
    'BASE=localhost/base',
  ];
  await buildah('build', ...flags, '--tag', 'localhost/themisdb', '.');
  const built = await buildah('mount', await buildah('from', 'localhost/themisdb'));
  await run('mkdir', '-p', image);
  await run('cp', '--archive', built, join(image, 'root'));
  await buildah('push', 'localhost/themisdb', `docker-archive:${image}/image.tar:themisdb:latest`);
  const { Docker } = JSON.parse(
    await buildah('inspect', '--type', 'image', 'localhost/themisdb'),
  ) as {
    Docker: { config: unknown };
  };
  writeFileSync(join(image, 'config.json'), JSON.stringify(Docker.config));
}
