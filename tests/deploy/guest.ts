// `npm run suite -- guest`: boots Debian 13 in QEMU, and runs guest.sh under its Docker engine and its systemd.
// It needs root, but no KVM. On Debian for x64: apt-get install buildah debootstrap mmdebstrap qemu-system-x86
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setup } from './build-image.ts';
import { run } from './programs.ts';

const packages = [
  'linux-image-cloud-amd64,systemd-sysv,udev,dbus,procps',
  'docker.io,docker-cli,docker-compose,postgresql-client,libatomic1',
];
/** Debian is installed once, and kept in this folder. */
const debian = join(import.meta.dirname, '../../.check/guest');

async function installDebian(): Promise<void> {
  const filter = ['--format', '$(REPO_URI)', 'Label: Debian'];
  const [mirror] = (await run('apt-get', 'indextargets', ...filter)).split('\n');
  if (!mirror) throw new Error('apt knows no Debian mirror; run "apt-get update"');
  const partial = `${debian}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  const include = packages.map((each) => `--include=${each}`);
  await run('mmdebstrap', '--variant=apt', ...include, 'trixie', partial, mirror);
  renameSync(partial, debian);
}

/** Adds Node.js, the image and the package to Debian, and writes all of it to a disk image. */
async function createDisk(image: string, files: string, disk: string): Promise<void> {
  await run('cp', '--archive', debian, files);
  await run('cp', '--archive', join(image, 'root/usr/local'), join(files, 'usr'));
  rmSync(join(files, 'usr/local/bin/themisdb'));
  const home = join(files, 'root');
  const installed = join(image, 'root/themisdb/node_modules/themisdb');
  await run('npm', 'pack', '--pack-destination', home, installed);
  await run('cp', '--recursive', join(image, 'image.tar'), 'deploy', home);
  cpSync(join(import.meta.dirname, 'guest.sh'), join(home, 'guest.sh'));
  await run('mkfs.ext4', '-d', files, disk, '12G');
}

/** Prints the guest's console, and returns whether guest.sh reached its end. The guest has no network. */
async function boot(disk: string): Promise<boolean> {
  const kernelFlags = [
    'root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off systemd.hostname=guest',
    'systemd.run=/root/guest.sh systemd.run_success_action=poweroff systemd.run_failure_action=poweroff',
  ];
  const flags = [
    '-m 3G -cpu Nehalem -nodefaults -display none -serial stdio -no-reboot'.split(' '),
    ['-kernel', join(debian, 'vmlinuz'), '-initrd', join(debian, 'initrd.img')],
    ['-append', kernelFlags.join(' '), '-drive', `file=${disk},format=raw,if=virtio,cache=unsafe`],
  ];
  const qemu = spawn('qemu-system-x86_64', flags.flat(), {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 3_600_000,
  });
  let hasPassed = false;
  for await (const line of createInterface(qemu.stdout)) {
    console.log(line);
    hasPassed ||= line.endsWith('All checks passed.');
  }
  return hasPassed;
}

const removeImage = await setup();
const scratch = mkdtempSync(join(tmpdir(), 'themis-guest-'));
try {
  if (!existsSync(debian)) await installDebian();
  const disk = join(scratch, 'disk');
  await createDisk(process.env['THEMIS_TEST_IMAGE']!, join(scratch, 'files'), disk);
  process.exitCode = (await boot(disk)) ? 0 : 1;
} finally {
  rmSync(scratch, { recursive: true, force: true });
  removeImage();
}
