import { readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { mustNotBeHalfRestored } from './restore-marker.ts';

/**
 * Records the folder's layout, such as `4 processes of node 1`. A single-process folder does not have
 * this file.
 */
const file = 'processes';

export interface ProcessLayout {
  readonly processes: number;
  /** The setting `cluster.node`, or 1 on a standalone node. */
  readonly node: number;
}

export function processFolder(process: number): string {
  return `process-${process}`;
}

/** Returns the number of processes with which the data was created; undefined for a new folder. */
export async function processesOfData(disk: Disk): Promise<number | undefined> {
  return (await readLayout(disk))?.processes ?? ((await disk.exists('log')) ? 1 : undefined);
}

/** @throws CONFIG_INVALID if the data was created with a different number of processes. */
export async function mustMatchProcessCount(disk: Disk, wanted: number): Promise<void> {
  const kept = await processesOfData(disk);
  if (kept === undefined || kept === wanted) return;
  const way = wanted === 1 ? 'themisdb backup and restore' : 'themisdb export and import';
  throw themisError('CONFIG_INVALID', {
    message: `the data in ${disk.nativePath('')} was made with processes: ${kept}, and cannot be opened with ${wanted}. Start with --processes ${kept}; to change the number, copy the data to a new folder with ${way}`,
    details: { processes: kept, wanted },
  });
}

/**
 * Creates a subfolder for each process, or checks the existing ones.
 *
 * @throws CONFIG_INVALID if the folder belongs to another layout or a subfolder is missing.
 */
export async function prepareProcessFolders(
  disk: Disk,
  { processes, node }: ProcessLayout,
): Promise<void> {
  await mustNotBeHalfRestored(disk);
  await mustMatchProcessCount(disk, processes);
  const folders = Array.from({ length: processes }, (_, n) => processFolder(n + 1));
  const kept = await readLayout(disk);
  if (kept === undefined) {
    for (const folder of folders) await disk.makeDirectory(folder);
    return replaceTextFile(disk, file, `${processes} processes of node ${node}\n`);
  }
  if (kept.node !== node) {
    throw themisError('CONFIG_INVALID', {
      message: `the data in ${disk.nativePath('')} belongs to node ${kept.node}, not ${node}: correct cluster.node, or choose another folder with --data`,
    });
  }
  for (const folder of folders) {
    if (await disk.exists(folder)) continue;
    throw themisError('CONFIG_INVALID', {
      message: `${disk.nativePath(folder)} is missing, and with it a part of the data: put it back, or restore a backup into a new folder`,
    });
  }
}

async function readLayout(disk: Disk): Promise<ProcessLayout | undefined> {
  const text = await readTextFile(disk, file);
  if (text === undefined) return undefined;
  const [, processes, node] = /^([1-9]\d?) processes of node (\d+)\n$/.exec(text) ?? [];
  if (node !== undefined) return { processes: Number(processes), node: Number(node) };
  throw themisError('FORMAT_UNKNOWN', {
    message: `${disk.nativePath(file)} should read like "4 processes of node 1", but has ${JSON.stringify(text.slice(0, 60))}`,
  });
}
