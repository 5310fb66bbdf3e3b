import { readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Says how the data is divided, as `4 processes of node 1`. The folder of a single process has no such file. */
const file = 'processes';

export interface Division {
  readonly processes: number;
  /** The setting `cluster.node`, or 1 for a node that runs alone. */
  readonly node: number;
}

export function processFolder(process: number): string {
  return `process-${process}`;
}

/** How many processes the data was made for; undefined for a new folder. */
export async function processesOfData(disk: Disk): Promise<number | undefined> {
  return (await readDivision(disk))?.processes ?? ((await disk.exists('log')) ? 1 : undefined);
}

/** CONFIG_INVALID if the data was made for another number of processes. */
export async function mustFitProcesses(disk: Disk, wanted: number): Promise<void> {
  const kept = await processesOfData(disk);
  if (kept === undefined || kept === wanted) return;
  const way = wanted === 1 ? 'themisdb backup and restore' : 'themisdb export and import';
  throw themisError('CONFIG_INVALID', {
    message: `the data in ${disk.nativePath('')} was made with processes: ${kept}, and cannot be opened with ${wanted}. Start with --processes ${kept}; to change the number, copy the data to a new folder with ${way}`,
    details: { processes: kept, wanted },
  });
}

/** Gives each process a folder, or checks those that are there. CONFIG_INVALID. */
export async function divideFolder(disk: Disk, { processes, node }: Division): Promise<void> {
  await mustFitProcesses(disk, processes);
  const folders = Array.from({ length: processes }, (_, n) => processFolder(n + 1));
  const kept = await readDivision(disk);
  if (kept === undefined) {
    for (const folder of folders) await disk.makeDirectory(folder);
    return replaceTextFile(disk, file, `${processes} processes of node ${node}\n`);
  }
  if (kept.node !== node) {
    throw themisError('CONFIG_INVALID', {
      message: `the data in ${disk.nativePath('')} is that of node ${kept.node}, not ${node}: correct cluster.node, or give another folder with --data`,
    });
  }
  for (const folder of folders) {
    if (await disk.exists(folder)) continue;
    throw themisError('CONFIG_INVALID', {
      message: `${disk.nativePath(folder)} is missing, and with it a part of the data: put it back, or restore a backup into a new folder`,
    });
  }
}

async function readDivision(disk: Disk): Promise<Division | undefined> {
  const text = await readTextFile(disk, file);
  if (text === undefined) return undefined;
  const [, processes, node] = /^([1-9]\d?) processes of node (\d+)\n$/.exec(text) ?? [];
  if (node !== undefined) return { processes: Number(processes), node: Number(node) };
  throw themisError('FORMAT_UNKNOWN', {
    message: `${disk.nativePath(file)} should read like "4 processes of node 1", but has ${JSON.stringify(text.slice(0, 60))}`,
  });
}
