import { readTextFile, replaceTextFile, Serial, type Disk } from '@themisdb/base';
import type { ClusterNodes, LostNode } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { z } from 'zod';

const file = 'lost-nodes';
export const lostNodeSchema: z.ZodType<LostNode> = z.object({
  replicaId: z.int(),
  proof: z.string(),
  isRemoved: z.boolean(),
});
const stored = z.record(z.string().regex(/^\d+$/), lostNodeSchema);

/** The nodes that an operator has declared lost. The list is kept in the data folder. */
export class LostNodes {
  readonly #disk: Disk | undefined;
  readonly #nodes: ClusterNodes;
  readonly #writes = new Serial();
  #byId: Readonly<Record<string, LostNode>> = {};

  /** @param disk Undefined with the memory engine. */
  constructor(disk: Disk | undefined, nodes: ClusterNodes) {
    this.#disk = disk;
    this.#nodes = nodes;
  }

  /**
   * Reads the list and shuts its nodes out. Call this before any replica is opened.
   * @throws CONFIG_INVALID if this node is on the list; FORMAT_UNKNOWN.
   */
  async load(): Promise<void> {
    const text = this.#disk && (await readTextFile(this.#disk, file));
    if (text === undefined) return;
    const path = this.#disk!.nativePath(file);
    try {
      this.#byId = stored.parse(JSON.parse(text));
    } catch (cause) {
      throw themisError('FORMAT_UNKNOWN', { message: `${path} should list the lost nodes`, cause });
    }
    const { nodeId } = this.#nodes;
    if (nodeId in this.#byId)
      throw themisError('CONFIG_INVALID', {
        message: `node ${nodeId} was declared lost, and its cluster has continued without it (see ${path}); to add this machine again, start it with an empty data folder and cluster.join`,
      });
    this.#shutOut();
  }

  has(id: number): boolean {
    return id in this.#byId;
  }

  /** The lost nodes that are still members, and are therefore shut out. */
  get unremoved(): (readonly [id: number, node: LostNode])[] {
    return this.#entries.filter(([, { isRemoved }]) => !isRemoved);
  }

  /** Adds or replaces the record of a node durably. */
  set(id: number, node: LostNode): Promise<void> {
    return this.#writes.run(async () => {
      const next = { ...this.#byId, [id]: node };
      if (this.#disk !== undefined)
        await replaceTextFile(this.#disk, file, `${JSON.stringify(next)}\n`);
      this.#byId = next;
      this.#shutOut();
    });
  }

  get #entries(): (readonly [number, LostNode])[] {
    return Object.entries(this.#byId).map(([id, node]) => [Number(id), node]);
  }

  #shutOut(): void {
    this.#nodes.setLost(new Map(this.#entries));
  }
}
