import { execFileSync } from 'node:child_process';
import { mkdirSync, rmdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { untilSuccess } from '@themisdb/testing/until';
import { hasProgram } from './native.ts';
import type { Preparation } from './kind.ts';

/** Explains why disk images are unavailable, if they are. */
export function reasonNoImages(): string | undefined {
  if (process.getuid?.() !== 0) return 'needs root, to mount disk images';
  return hasProgram('mkfs.ext4') ? undefined : 'needs mkfs.ext4 (Debian package e2fsprogs)';
}

const options = 'lazy_itable_init=0,lazy_journal_init=0';

export async function prepareImages(
  folder: string,
  nodes: number,
  sizeMiB: number,
): Promise<Preparation> {
  for (let node = 0; node < nodes; node++) {
    const image = imagePath(folder, node);
    writeFileSync(image, '');
    truncateSync(image, sizeMiB * 2 ** 20);
    run('mkfs.ext4', '-q', '-F', '-E', options, image);
    mkdirSync(mountPath(folder, node), { recursive: true });
    mountImage(folder, node);
    rmdirSync(join(mountPath(folder, node), 'lost+found'));
  }
  return {
    undo: async () => {
      for (let node = 0; node < nodes; node++) await unmountImage(folder, node);
    },
  };
}

/** The data folder of the node's process. */
export function mountPath(folder: string, node: number): string {
  return join(folder, `node${node + 1}`, 'data');
}

function imagePath(folder: string, node: number): string {
  return join(folder, `image${node + 1}`);
}

function mountImage(folder: string, node: number): void {
  run('mount', '-o', 'loop', imagePath(folder, node), mountPath(folder, node));
}

async function unmountImage(folder: string, node: number): Promise<void> {
  // A process that was killed may not be gone yet.
  await untilSuccess(() => run('umount', mountPath(folder, node)), {
    pauseMs: 100,
    timeoutMs: 30_000,
  });
}

function run(program: string, ...parameters: string[]): void {
  execFileSync(program, parameters, { stdio: ['ignore', 'ignore', 'pipe'] });
}
