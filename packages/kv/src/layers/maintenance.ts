import { failShared } from '@themisdb/base/shared-state';
import { ByteWriter, equalBytes, hasCode, type TimerHandle, TimeSlice } from '@themisdb/base';
import { filterHash } from '../key-filter.ts';
import { keyAfter, keyAt, withoutTombstones } from '../runs/block.ts';
import { BlockMerge, liveBlocks } from '../runs/merge.ts';
import type { Regions } from '../runs/pack.ts';
import { RunWriter } from '../runs/run-format.ts';
import type { Edit } from './edit.ts';
import { deltaSpan, keyOfInner, spanOf, type Span } from './inner-keys.ts';
import type { LayerStore, View } from './layer-store.ts';
import { Delta, prefixHash, SortedRun, runsOf, type Layer, type Region } from './manifest.ts';
import { chooseAbove, chooseInputs, isSealDue, runsMax } from './merge-policy.ts';
import { sourcesOf } from './read.ts';
import type { RunFile } from './run-files.ts';
import type { KvBlock } from '../engine.ts';
import { isDamaged } from './damage.ts';

export interface MaintenanceOptions extends Regions {
  /** Whether a region gets layers as soon as it is large. Others get them only from a bulk write. */
  isFolded(region: Uint8Array): boolean;
  /** The number of keys from which a delta is folded. Default 16,384. */
  readonly foldKeys: number;
  /** The size of the files that folds and merges write. Default 8 MiB. */
  readonly fileBytes: number;
  /** Default 4 KiB. */
  readonly blockBytes: number;
  /** Given in a mirror, whose maintenance only builds the filters of deltas. */
  readonly owner: { trim(region: Uint8Array, gte: Uint8Array, lt: Uint8Array): void } | undefined;
}

/** The rewriting of adjacent layers as one run. */
interface Job {
  readonly prefix: Uint8Array;
  /** The ids of the layers. */
  readonly inputs: ReadonlySet<number>;
  /** The size of the inputs of a merge at its start, and 0 for other jobs. */
  readonly bytes: number;
  /** The run that has the entries below `from`. */
  output: number | undefined;
  from: Uint8Array;
  /** The ranges that were deleted since the current step took its view. */
  deleted: Span[];
  /** See `KvEngine.prune`. */
  readonly keep?: (block: KvBlock) => KvBlock;
}

/** The share of the time that maintenance takes while the engine is in use. */
const shareUnderLoad = 0.05;
const startMs = 100;
const retryMs = 5000;
const countedRegionsMax = 65_536;
const trimmedKeysMax = 8192;

/**
 * Folds sealed deltas into runs, merges runs, and trims tombstones, in the background. None of this changes the
 * engine's content, and no writer waits for a fold or a merge.
 *
 * A job advances one file at a time. Each step replaces a range of keys in the inputs by the new file, in one batch, so
 * it needs little disk space and leaves nothing to resume after a crash. Tombstones are dropped only if no layer lies
 * beneath the inputs.
 */
export class Maintenance {
  readonly counts: { folds: number; merges: number } = { folds: 0, merges: 0 };
  /** Whether the last step failed, as on a full disk. Waiting for merges is pointless then. */
  isStalled = false;
  readonly #store: LayerStore;
  readonly #options: MaintenanceOptions;
  readonly #closing = new AbortController();
  /** The puts into regions without layers, by the hash of their prefix. */
  readonly #plainPuts = new Map<number, number>();
  /** The prefixes of such regions that may have become large. */
  readonly #candidates: Uint8Array[] = [];
  /** They take turns. A further job of a region has only layers above those of the others. */
  #jobs: Job[] = [];
  /** The state at the start, whose deltas have no filters yet. */
  #unsurveyed: View | undefined;
  #running: Promise<void> | undefined;
  #timer: TimerHandle | undefined;
  #isTrimming = false;
  #slice: TimeSlice | undefined;

  constructor(store: LayerStore, options: MaintenanceOptions) {
    this.#store = store;
    this.#options = options;
    if (store.manifest.regions.length > 0) this.#unsurveyed = store.hold();
    this.#schedule(startMs);
  }

  get isPending(): boolean {
    return (
      this.#running !== undefined ||
      this.#candidates.length > 0 ||
      this.#store.manifest.regions.some((region) => this.#isDue(region))
    );
  }

  /** Whether a layer is an input or the output of a job. */
  isTaken({ id }: Layer): boolean {
    return this.#jobs.some(({ inputs, output }) => inputs.has(id) || output === id);
  }

  #isRewriting(prefix: Uint8Array): boolean {
    return this.#jobs.some((job) => equalBytes(job.prefix, prefix));
  }

  notePlainPut(key: Uint8Array, prefixBytes: number): void {
    if (key.length < prefixBytes || !this.#options.isFolded(key)) return;
    const hash = prefixHash(key, prefixBytes);
    const puts = (this.#plainPuts.get(hash) ?? 0) + 1;
    if (this.#plainPuts.size > countedRegionsMax) this.#plainPuts.clear();
    this.#plainPuts.set(hash, puts % this.#options.foldKeys);
    if (puts === this.#options.foldKeys)
      this.#candidates.push(Uint8Array.from(key.subarray(0, prefixBytes)));
  }

  noteEdit({ deleted, manifest }: Edit): void {
    this.#jobs = this.#jobs.filter(
      ({ prefix }) => manifest.regionOf(prefix, prefix.length) !== undefined,
    );
    this.#jobs[0]?.deleted.push(...deleted);
    this.#schedule(startMs);
  }

  /** Ends the jobs of a region without their current step. */
  abandonJobs(prefix: Uint8Array): void {
    this.#jobs = this.#jobs.filter((job) => !equalBytes(job.prefix, prefix));
  }

  /** Does all work that is due. */
  async settle(): Promise<void> {
    await this.#running;
    await this.#start();
  }

  /** See `KvEngine.prune`. Without a `filter`, that of a running prune stays in force. */
  async prune(prefix: Uint8Array, filter?: Job['keep']): Promise<void> {
    const running = (): Job | undefined =>
      this.#jobs.find((job) => job.keep !== undefined && equalBytes(job.prefix, prefix));
    await this.#seal(prefix);
    await this.#store.edit(({ manifest }) => {
      const inputs = new Set(
        manifest
          .regionOf(prefix, prefix.length)
          ?.layers.slice(1)
          .map(({ id }) => id),
      );
      const keep = filter ?? running()?.keep ?? ((block: KvBlock): KvBlock => block);
      this.abandonJobs(prefix);
      if (inputs.size > 0)
        this.#jobs.push({
          prefix,
          inputs,
          bytes: 0,
          output: undefined,
          from: prefix,
          deleted: [],
          keep,
        });
    });
    while (running() !== undefined && this.#store.failure === undefined)
      await this.#store.env.timers.sleep(startMs, this.#closing.signal);
  }

  /** Removes the tombstones of a span in which a scan found nothing else, with the entries that they hide. */
  trim(prefix: Uint8Array, span: Span): void {
    if (this.#isTrimming || this.#store.isClosed) return;
    if (this.#options.owner !== undefined)
      return this.#options.owner.trim(prefix, span.gte, span.lt);
    this.#isTrimming = true;
    this.#store
      .edit((edit) => this.#trim(edit, prefix, span))
      .catch((error: unknown) => this.#failed(error))
      .finally(() => (this.#isTrimming = false));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timer?.cancel();
    await this.#running;
  }

  #isDue(region: Region): boolean {
    return isSealDue(region, this.#options.foldKeys) || this.#intactInputsOf(region).length > 0;
  }

  /** A damaged run cannot be merged, and the layers beneath it are left for its repair. */
  #intactInputsOf(region: Region): readonly Layer[] {
    const damaged = this.#store.files.damaged.size === 0 ? -1 : region.layers.findIndex(isDamaged);
    return damaged < 0
      ? chooseInputs(region)
      : chooseAbove(region.layers.slice(1, damaged), Infinity);
  }

  #inputsOf(region: Region): readonly Layer[] {
    const jobs = this.#jobs.filter(({ prefix }) => equalBytes(prefix, region.gte));
    if (jobs.length === 0) return this.#intactInputsOf(region);
    const taken = region.layers.findIndex(({ id }) =>
      jobs.some(({ inputs, output }) => inputs.has(id) || output === id),
    );
    return chooseAbove(
      region.layers.slice(1, Math.max(1, taken)),
      Math.min(...jobs.map(({ bytes }) => bytes)),
    );
  }

  #schedule(delayMs: number): void {
    const { isClosed, failure, manifest, env } = this.#store;
    if (
      isClosed ||
      failure !== undefined ||
      (this.#unsurveyed === undefined && manifest.regions.length + this.#candidates.length === 0)
    )
      return;
    this.#timer ??= env.timers.after(delayMs, () => {
      this.#timer = undefined;
      this.#start().catch(failShared);
    });
  }

  #start(): Promise<void> {
    return (this.#running ??= this.#run()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => (this.#running = undefined)));
  }

  #failed(error: unknown): void {
    if (this.#store.isClosed || hasCode(error, 'STORE_FAILED')) return;
    this.isStalled = true;
    const mayPass = hasCode(error, 'DISK_FULL', 'DISK_IO', 'DATA_CORRUPT');
    this.#store.env.log.write(mayPass ? 'warn' : 'error', 'sorted runs could not be written', {
      reason: String(error),
    });
    if (!mayPass) this.#store.failure ??= error;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#schedule(retryMs);
  }

  async #run(): Promise<void> {
    const store = this.#store;
    this.#slice = TimeSlice.background(store.env, {
      activity: () => store.calls,
      share: () => (this.#doLoadsWait ? 1 : shareUnderLoad),
      signal: this.#closing.signal,
    });
    await this.#survey();
    if (this.#options.owner !== undefined) return;
    // A new buffer for each file would keep the garbage collector busy.
    const buffer = new ByteWriter();
    for (;;) {
      for (const prefix of this.#candidates.splice(0))
        if (await this.#isLarge(prefix)) await this.#seal(prefix);
      for (const region of store.manifest.regions)
        if (this.#isRewriting(region.gte) ? this.#inputsOf(region).length > 0 : this.#isDue(region))
          await this.#begin(region);
      const [job] = this.#jobs;
      if (job === undefined) return void (this.isStalled = false);
      const isDone = await this.#step(job, buffer).catch((error: unknown) => {
        if (hasCode(error, 'DATA_CORRUPT')) this.abandonJobs(job.prefix);
        throw error;
      });
      this.isStalled = false;
      if (this.#jobs[0] !== job) continue;
      this.#jobs.shift();
      if (!isDone) this.#jobs.push(job);
    }
  }

  #seal(prefix: Uint8Array): Promise<void> {
    return this.#store.edit((edit) => edit.addRuns(prefix, []));
  }

  async #begin(seen: Region): Promise<void> {
    const prefix = seen.gte;
    if (this.#inputsOf(seen).length === 0) await this.#seal(prefix);
    // An edit that is in flight could still extend one of the runs.
    await this.#store.edit(({ manifest }) => {
      const region = manifest.regionOf(prefix, prefix.length);
      const inputs = region === undefined ? [] : this.#inputsOf(region);
      if (inputs.length === 0) return;
      this.counts[inputs[0] instanceof Delta ? 'folds' : 'merges']++;
      this.#jobs.push({
        prefix,
        inputs: new Set(inputs.map(({ id }) => id)),
        bytes: inputs.reduce(
          (sum, layer) => sum + (layer instanceof SortedRun ? layer.bytes : 0),
          0,
        ),
        output: undefined,
        from: prefix,
        deleted: [],
      });
    });
  }

  /** Writes the next file of a job, and returns whether it was the last. */
  async #step(job: Job, buffer: ByteWriter): Promise<boolean> {
    const store = this.#store;
    const { prefix } = job;
    const writer = new RunWriter(this.#options.hasFilter(prefix), this.#options.blockBytes, buffer);
    const view = store.hold();
    job.deleted = [];
    const region = view.manifest.regionOf(prefix, prefix.length)!;
    const inputs = region.layers.filter(({ id }) => job.inputs.has(id));
    const isLowest = inputs.at(-1) === region.layers.at(-1);
    const span = { gte: job.from, lt: region.lt };
    const merge = new BlockMerge(sourcesOf(store, view, inputs, { ...span }), {
      shared: prefix.length,
    });
    try {
      for (
        let block;
        span.lt === region.lt &&
        (block = await merge.next(Math.min(1024, this.#options.foldKeys))) !== undefined;
      ) {
        const live = isLowest ? withoutTombstones(block) : block;
        writer.addBlock(job.keep?.(live) ?? live, prefix.length);
        if (writer.bytes >= this.#options.fileBytes)
          span.lt = keyAfter(keyAt(block, block.places.length - 4));
        await this.#pace();
      }
    } finally {
      await merge.close();
      store.release(view);
    }
    const file = writer.bytes === 0 ? undefined : await store.files.create(writer.finish());
    try {
      await store.edit((edit) =>
        this.#jobs.includes(job) ? replaceInputs(edit, job, span, file) : undefined,
      );
    } finally {
      if (file !== undefined) await store.discard(file);
    }
    job.from = span.lt;
    return span.lt === region.lt;
  }

  /** Whether a region without layers has many keys, and not just a few that are often written. */
  async #isLarge(prefix: Uint8Array): Promise<boolean> {
    let left = Math.ceil(this.#options.foldKeys / 2);
    if (this.#store.manifest.regionOf(prefix, prefix.length) !== undefined) return false;
    for await (const batch of this.#store.inner.scan(spanOf(prefix), {
      limit: left,
      keysOnly: true,
    })) {
      left -= batch.length;
      await this.#pace();
    }
    return left === 0;
  }

  /** Rebuilds the filter and the count of each delta that takes writes. */
  async #survey(): Promise<void> {
    const view = this.#unsurveyed;
    if (view === undefined) return;
    for (const region of view.manifest.regions) {
      const [top] = region.layers;
      if (top.isKnown) continue;
      for await (const batch of this.#store.inner.scan(deltaSpan(top.id, region), {
        snapshot: view.snapshot,
        keysOnly: true,
      })) {
        for (const key of batch.map((entry) => keyOfInner(entry.key)))
          top.note(filterHash(key, region.gte.length, key.length));
        await this.#pace();
      }
      top.isKnown = true;
    }
    this.#unsurveyed = undefined;
    this.#store.release(view);
  }

  async #trim(edit: Edit, prefix: Uint8Array, { gte, lt }: Span): Promise<void> {
    const store = this.#store;
    const region = edit.manifest.regionOf(prefix, prefix.length);
    if (region === undefined) return;
    const span = { gte, lt };
    const keys: Uint8Array[] = [];
    // Many range deletions would slow the inner engine down, so they are kept for long spans.
    for (const layer of region.layers)
      if (layer instanceof Delta && layer.keys > 0)
        for await (const batch of store.inner.scan(deltaSpan(layer.id, span), {
          keysOnly: true,
          limit: trimmedKeysMax,
        })) {
          keys.push(...batch.map(({ key }) => key));
          if (keys.length < trimmedKeysMax) continue;
          span.lt = keyAfter(keyOfInner(keys.at(-1)!));
          break;
        }
    const view = store.hold();
    try {
      // The span may have been written since the scan's snapshot.
      for await (const _ of liveBlocks(sourcesOf(store, view, region.layers, span, {}))) return;
    } finally {
      store.release(view);
    }
    if (keys.length >= trimmedKeysMax) return edit.deleteRange(span);
    for (const key of keys) edit.writes.push({ type: 'delete', key });
    edit.deleteFromRuns(region, span);
  }

  async #pace(): Promise<void> {
    this.#store.mustBeOpen();
    await this.#slice!.next();
  }

  get #doLoadsWait(): boolean {
    return this.#store.manifest.regions.some(
      (region) => region.layers.length > runsMax && runsOf(region).length >= runsMax,
    );
  }
}

/** Replaces a span of a job's inputs by a file. The output lies directly above them. */
function replaceInputs(edit: Edit, job: Job, span: Span, file: RunFile | undefined): void {
  const { prefix, inputs } = job;
  const region = edit.manifest.regionOf(prefix, prefix.length)!;
  const added =
    file &&
    job.deleted.reduce((run, deleted) => edit.without(run, deleted), edit.runOf(prefix, file));
  const depth = region.layers.findIndex(({ id }) => inputs.has(id));
  if (depth < 0) return;
  const layers = region.layers.flatMap((layer): Layer[] => {
    if (!inputs.has(layer.id)) return [layer];
    if (layer instanceof SortedRun) return [edit.without(layer, span)];
    edit.clearDelta(layer, { gte: prefix, lt: span.lt });
    return equalBytes(span.lt, region.lt) ? [] : [layer];
  });
  const above = layers[depth - 1];
  if (above instanceof SortedRun && above.id === job.output)
    layers[depth - 1] = new SortedRun(above.id, [...above.extents, ...(added?.extents ?? [])]);
  else if (added !== undefined) {
    layers.splice(depth, 0, added);
    job.output = added.id;
  }
  edit.setLayers(prefix, layers);
}
