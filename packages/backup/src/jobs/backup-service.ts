// The schedule of backups, and the types of the jobs that back up, verify and restore (see `JobRegistry`).
//
// Scheduled incremental backups are not jobs. They are too frequent to list, and continue during a full backup.

import {
  forTarget,
  readErasures,
  StoredState,
  timeOfErasure,
  type JobAttempt,
  type JobOutcome,
  type JobRegistry,
  type JobType,
  type ListedErasure,
  type StateStore,
} from '@themisdb/database';
import type { AuthRecord, AuthStore } from '@themisdb/auth';
import { hasCode, isThemisError, retentionNowMs, Serial, toHex, type Env } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import {
  themisError,
  type BackupJob,
  type BackupJobRequest,
  type BackupResult,
  type BackupSchedule,
  type BackupStatus,
  type ErasureBackup,
  type RestoreRequest,
} from '@themisdb/protocol';
import { partialBackupText } from '../format/format.ts';
import { timeOfChain } from '../repository/chain.ts';
import type { ErasureList } from '../repository/erasure-list.ts';
import type { Manifest } from '../repository/manifest.ts';
import { type RestorePlan, type BackupRepository } from '../repository/repository.ts';
import type { SourceChoice } from '../repository/sources.ts';
import { BackupAge } from './backup-age.ts';
import {
  ageMsMaxOf,
  futureFailureOf,
  withFullBackup,
  withIncrementalBackup,
  type BackupState,
} from './backup-state.ts';
import { readPredecessors, type Predecessor } from '../restore/predecessors.ts';
import { ShardPieces } from './shard-pieces.ts';
import { takeFull, takeIncremental, type BackupDeps } from './take-backup.ts';
import { restore, type OnlineRestore } from '../restore/restore.ts';
import { checkRestore, usedNamespace } from '../restore/selection.ts';

export interface BackupServiceDeps extends Pick<BackupDeps, 'database'> {
  readonly env: Env;
  readonly users: AuthStore;
  /** Opens the target, with the secrets that its files hold now. Undefined if this node has no target. */
  readonly openRepository: ((signal?: AbortSignal) => BackupRepository) | undefined;
  readonly cluster: Cluster;
  /** Tells the folder of a single server from its copies. Undefined for a member of a larger cluster. */
  readonly folderIdentity?: (() => string | undefined) | undefined;
  /** Called after each backup job, but not after a scheduled incremental backup. */
  readonly onBackup: (job: Pick<BackupJob, 'id' | 'created_ms' | 'result'>) => void;
  readonly jobs: JobRegistry;
  readonly stateStore: StateStore;
}

type RequestOf<Type> = Extract<BackupJobRequest, { readonly type: Type }>;

interface RestoreCheckpoint {
  /** Every attempt must restore the same time, although newer backups may exist by then. */
  readonly timeMs: number;
  readonly source: string;
  readonly savedIds?: OnlineRestore['savedIds'];
}

/** A target of `themisdb backup`, as of its latest backup. */
interface Downloads {
  readonly target: string;
  readonly chains: readonly string[];
}

const downloadTargetsMax = 100;
/** The longest pause before a scheduled backup that has failed is tried again. */
const retryMsMax = 5 * 60_000;

/** Backups, schedules and restores of the cluster. Methods other than `status` must run on the leader of shard 1. */
export class BackupService {
  readonly pieces: ShardPieces;
  readonly #deps: BackupServiceDeps;
  readonly #store: StoredState<BackupState>;
  readonly #downloads: StoredState<readonly Downloads[]>;
  readonly #incrementals = new Serial();
  readonly #types: readonly [
    JobType<RequestOf<'backup'>>,
    JobType<RequestOf<'verify'>>,
    JobType<RequestOf<'restore'>, RestoreCheckpoint>,
  ] = [
    {
      name: 'backup',
      describe: ({ full }) => (full ? 'take a full backup' : 'take a backup'),
      resume: (attempt) => this.#backUp(attempt),
    },
    {
      name: 'verify',
      describe: () => 'verify the backups',
      resume: (attempt) => this.#verify(attempt),
    },
    {
      name: 'restore',
      describe: ({ namespace = 'all namespaces', collection, as }) =>
        `restore ${namespace}${collection ? `/${collection}` : ''}${as ? ` as ${as}` : ''}`,
      subjectsOf: ({ namespace, collection, as }) =>
        namespace === undefined
          ? []
          : collection === undefined
            ? [{ namespace }, { namespace: as ?? namespace }]
            : [
                { namespace, collection },
                { namespace, collection: as ?? collection },
              ],
      resume: (attempt) => this.#restore(attempt),
    },
  ];
  /** The monotonic times before which the schedule starts no backup of that kind. */
  #notBeforeMs = { incremental: 0, full: 0 };
  #needsFull = false;
  readonly #ages: Readonly<Record<'incremental' | 'full', BackupAge>>;

  constructor(deps: BackupServiceDeps) {
    this.#deps = deps;
    this.#ages = {
      incremental: new BackupAge(deps.env.clock),
      full: new BackupAge(deps.env.clock),
    };
    this.#store = new StoredState(deps.stateStore, 'backups', () => ({
      source: deps.cluster.nodes.clusterUuid ?? this.#newSource(),
    }));
    this.#downloads = new StoredState<readonly Downloads[]>(deps.stateStore, 'downloads', () => []);
    this.pieces = new ShardPieces({ ...deps, openRepository: (signal) => this.repository(signal) });
    // Without a target, recorded jobs wait for a leader that has one.
    if (deps.openRepository === undefined) return;
    deps.jobs.register(...this.#types);
    deps.jobs.onTick((signal) => this.#incrementalIfDue(signal));
    deps.jobs.onTick(() => this.#fullIfDue());
  }

  /** Opens the target, with the secrets that its files hold now. @throws CONFIG_INVALID */
  repository(signal?: AbortSignal): BackupRepository {
    const { openRepository, cluster } = this.#deps;
    if (openRepository !== undefined) return openRepository(signal);
    throw themisError('CONFIG_INVALID', {
      message: `node ${cluster.nodes.nodeId} has no backup target; start every node with the setting backup.target, or name a target in the command`,
    });
  }

  /** Returns the identity that this cluster's backups carry. A copy of a folder takes a new one, and so leaves the backups of its original alone. */
  async source(): Promise<string> {
    const folder = this.#deps.folderIdentity?.();
    const { source } = await this.#store.change((state) => {
      if (state.folder === folder) return state;
      if (state.folder === undefined || folder === undefined) return { ...state, folder };
      const message = 'the data folder is a copy, so further backups get a new source';
      this.#deps.env.log.write('warn', message, { previous: state.source });
      const { schedule, scheduledMs } = state;
      return { ...succeeded(state, this.#newSource()), folder, schedule, scheduledMs };
    });
    return source;
  }

  #newSource(): string {
    return toHex(this.#deps.env.random.bytes(16));
  }

  /** Returns the schedule and the latest results according to this node's replica of shard 1. */
  async status(): Promise<BackupStatus> {
    const state = await this.#store.read();
    const { schedule, lastMs, lastFullMs, takenMs, scheduledMs } = state ?? {};
    const ageMsMax = schedule && ageMsMaxOf(schedule);
    return {
      has_target: this.#deps.openRepository !== undefined,
      schedule,
      last_ms: lastMs,
      last_full_ms: lastFullMs,
      due_ms: ageMsMax && (takenMs ?? scheduledMs!) + ageMsMax,
      now_ms: this.#nowMs(),
      failure:
        state &&
        (state.incrementalFailure ?? state.fullFailure ?? futureFailureOf(state, this.#nowMs())),
    };
  }

  /** Sets or removes the schedule. A new schedule begins with a backup. */
  async setSchedule(schedule: BackupSchedule | undefined, signal?: AbortSignal): Promise<void> {
    if (schedule !== undefined) await this.repository(signal).target.list('');
    const cleared = { fullFailure: undefined, incrementalFailure: undefined };
    await this.#store.change((state) => ({
      ...state,
      ...cleared,
      schedule,
      scheduledMs: this.#nowMs(),
    }));
    this.#notBeforeMs = { incremental: 0, full: 0 };
  }

  /** Stores a job, which then runs in the background. @throws CONFIG_INVALID, COLLECTION_EXISTS, LIMIT_EXCEEDED */
  async submit(request: BackupJobRequest): Promise<BackupJob> {
    this.repository();
    if (request.type === 'restore') checkRestore(this.#deps.database.store.catalog(), request);
    return (await this.#deps.jobs.submit(request.type, request)) as BackupJob;
  }

  /** Lists the jobs, newest first. */
  async jobs(): Promise<BackupJob[]> {
    const all = await this.#deps.jobs.list();
    return all.filter(({ type }) => this.#types.some(({ name }) => name === type)) as BackupJob[];
  }

  /** Names the chains of this cluster that have backups from before a time. */
  async chainsBefore(timeMs: number, signal: AbortSignal): Promise<string[]> {
    if (this.#deps.openRepository === undefined) return [];
    const [source, chains] = await Promise.all([this.source(), this.repository(signal).list()]);
    return chains.flatMap((each) =>
      each.source === source && each.from_ms <= timeMs ? each.name : [],
    );
  }

  /** Adds erasures to the list in the target, if there is one. */
  async listErasures(erasures: readonly ListedErasure[], signal: AbortSignal): Promise<void> {
    if (this.#deps.openRepository !== undefined)
      await (await this.#erasureList(signal)).add(erasures);
  }

  async #erasureList(signal: AbortSignal): Promise<ErasureList> {
    return this.repository(signal).erasuresOf(await this.source(), await this.predecessors());
  }

  /** Lists the sources from which this cluster has its data, including its own former ones. */
  async predecessors(): Promise<Predecessor[]> {
    const { formerSources = [] } = await this.#store.change((same) => same);
    const former = formerSources.map((source) => ({ source, sinceMs: 0 }));
    return [...former, ...(await readPredecessors(this.#deps.database))];
  }

  /** Notes the chains that a client has written to a target of its own, so that receipts can name them. */
  async noteDownloads({ target, chains }: Downloads): Promise<void> {
    try {
      await this.#downloads.change((all) =>
        [...all.filter((each) => each.target !== target), { target, chains }].slice(
          -downloadTargetsMax,
        ),
      );
    } catch (error) {
      // A cluster that cannot write must still be backed up.
      if (!isThemisError(error)) throw error;
      this.#deps.env.log.write('warn', 'a downloaded backup was not noted', { code: error.code });
    }
  }

  /** Names the chains that may have the data of an erased person. */
  async holdersOf(erasure: ListedErasure, signal: AbortSignal): Promise<ErasureBackup[]> {
    const own =
      this.#deps.openRepository === undefined ? [] : await this.#holdersInTarget(erasure, signal);
    const downloaded = ((await this.#downloads.read()) ?? []).flatMap(({ target, chains }) =>
      chains
        .filter((chain) => timeOfChain(chain) <= timeOfErasure(erasure))
        .filter((chain) => !own.some((each) => each.chain === chain))
        .map((chain) => ({ target, chain, kept_until: null, awaits_list: true })),
    );
    return [...own, ...downloaded];
  }

  async #holdersInTarget(erasure: ListedErasure, signal: AbortSignal): Promise<ErasureBackup[]> {
    const repository = this.repository(signal);
    const list = await this.#erasureList(signal);
    const { schedule } = (await this.#store.read()) ?? {};
    const scheduled: string[] = [];
    for (const chain of await list.chains()) {
      const manifest = await chain.intactManifest();
      if (manifest !== undefined && manifest.isDownloaded !== true) scheduled.push(chain.name);
    }
    // A chain goes with the first full backup after its successor has become older than the retention.
    const keptUntil = (fromMs: number, { keep_ms, full_every_ms }: BackupSchedule): string => {
      const successorMs = scheduled.map(timeOfChain).find((each) => each > fromMs);
      const endMs = (successorMs ?? Math.max(fromMs + full_every_ms, this.#nowMs())) + keep_ms;
      return new Date(Math.max(endMs, this.#nowMs()) + full_every_ms).toISOString();
    };
    return (await list.holdersOf(erasure)).map(({ name }) => ({
      target: repository.target.description,
      chain: name,
      kept_until:
        schedule !== undefined && scheduled.includes(name)
          ? keptUntil(timeOfChain(name), schedule)
          : null,
    }));
  }

  /** Takes an incremental backup now if backups are scheduled, and ignores a failure. */
  async flush(signal: AbortSignal): Promise<void> {
    if ((await this.#store.read())?.schedule !== undefined)
      await this.#scheduledIncremental(signal);
  }

  async #incrementalIfDue(signal: AbortSignal): Promise<void> {
    const { schedule, takenMs } = (await this.#store.read()) ?? {};
    if (
      schedule === undefined ||
      takenMs === undefined ||
      this.#ages.incremental.of(takenMs) < schedule.every_ms
    )
      return;
    await this.#paced('incremental', schedule, () => this.#scheduledIncremental(signal));
  }

  async #fullIfDue(): Promise<void> {
    // A job updates the state before it ends, so the jobs are read first.
    if ((await this.jobs()).some(({ type, state }) => type === 'backup' && state === 'running'))
      return;
    const { schedule, fullTakenMs = 0 } = (await this.#store.read()) ?? {};
    if (
      schedule === undefined ||
      (!this.#needsFull && this.#ages.full.of(fullTakenMs) < schedule.full_every_ms)
    )
      return;
    await this.#paced('full', schedule, () =>
      this.#deps.jobs.submit('backup', { type: 'backup', full: true }, true),
    );
  }

  /** Runs `start` unless an earlier call for this kind is still running, or began less than an interval ago. */
  async #paced(
    kind: 'incremental' | 'full',
    { every_ms }: BackupSchedule,
    start: () => Promise<unknown>,
  ): Promise<void> {
    const nowMs = this.#deps.env.clock.monotonicMs();
    if (nowMs < this.#notBeforeMs[kind]) return;
    this.#notBeforeMs[kind] = Infinity;
    await start().finally(() => (this.#notBeforeMs[kind] = nowMs + Math.min(every_ms, retryMsMax)));
  }

  async #scheduledIncremental(signal: AbortSignal): Promise<void> {
    try {
      if ((await this.#incremental(signal)) === undefined) this.#needsFull = true;
    } catch (error) {
      if (signal.aborted) return;
      // A damaged chain cannot be continued, but a new one protects the data again.
      if (hasCode(error, 'BACKUP_CORRUPT')) this.#needsFull = true;
      const incrementalFailure = this.#deps.jobs.report('an incremental backup failed', error);
      await this.#store.change((state) => ({ ...state, incrementalFailure }));
    }
  }

  #incremental(signal: AbortSignal): Promise<Manifest | undefined> {
    return this.#incrementals.run(async () => {
      const deps = await this.#backupDeps(signal);
      const manifest = await takeIncremental(deps).catch(async (error: unknown) => {
        if (!hasCode(error, 'INVALID_FIELD')) throw error;
        await this.leaveSource(deps.source);
        return undefined;
      });
      if (manifest !== undefined)
        await this.#store.change((state) => withIncrementalBackup(state, manifest, this.#nowMs()));
      return manifest;
    });
  }

  /**
   * Takes a new identity, because the backups of the present one show another history. A copy of this cluster's disks
   * has written them, or this cluster has since gone back to an earlier state.
   */
  async leaveSource(previous: string): Promise<string> {
    const fresh = this.#newSource();
    const { source } = await this.#store.change((state) =>
      state.source === previous ? { ...state, ...succeeded(state, fresh) } : state,
    );
    const message =
      'the newest backup belongs to another history, so further backups get a new source';
    this.#deps.env.log.write('warn', message, { previous, source });
    return source!;
  }

  async #backupDeps(signal: AbortSignal): Promise<BackupDeps> {
    signal.throwIfAborted();
    const source = await this.source();
    return {
      ...this.#deps,
      log: this.#deps.env.log,
      repository: this.repository(signal),
      source,
      signal,
    };
  }

  async #verify({ job, signal, report }: JobAttempt<RequestOf<'verify'>>): Promise<JobOutcome> {
    let bytes = 0;
    const onBytes = (more: number): void => report({ phase: 'verifying', done: (bytes += more) });
    const count = await this.repository(signal).verify({
      isLatestOnly: job.request.latest,
      named: job.request.source,
      own: await this.source(),
      needsOwn: !this.#isEmpty,
      signal,
      onBytes,
    });
    return { result: { count, bytes } };
  }

  async #backUp(attempt: JobAttempt<RequestOf<'backup'>>): Promise<JobOutcome> {
    const { job, signal } = attempt;
    try {
      const { number, count, timeMs, files, omittedShards } =
        (job.request.full ? undefined : await this.#incremental(signal)) ??
        (await this.#full(attempt));
      const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
      const result: BackupResult = {
        kind: number === 1 ? 'full' : 'incremental',
        count,
        bytes,
        time_ms: timeMs,
      };
      // This mends a list that has lost files.
      await this.listErasures(await readErasures(this.#deps.database), signal);
      this.#deps.onBackup({ ...job, result });
      return { result, ...(omittedShards && { warnings: [partialBackupText(omittedShards)] }) };
    } catch (error) {
      if (signal.aborted) throw error;
      const { code, message } = isThemisError(error)
        ? error
        : { code: 'INTERNAL', message: 'see the log of the server' };
      const kind = job.request.full ? 'fullFailure' : 'incrementalFailure';
      await this.#store.change((state) => ({
        ...state,
        [kind]: { code, message, time_ms: this.#nowMs() },
      }));
      throw error;
    }
  }

  async #full({ job, signal, report }: JobAttempt): Promise<Manifest> {
    const deps = await this.#backupDeps(signal);
    const { repository, source } = deps;
    // Only an operator may change the passphrase, so that a misconfigured node cannot turn the encryption off.
    if (job.is_scheduled)
      await repository.lastOf({ source }).catch((error: unknown) => {
        if (!hasCode(error, 'BACKUP_CORRUPT')) throw error;
      });
    const onProgress = (done: number, total: number): void =>
      report({ phase: 'writing', done, total });
    // The previous chain must reach the start of the new one, or the time between them cannot be restored.
    const manifest = await takeFull({ ...deps, onProgress }, async () => {
      await this.flush(signal);
      return this.source();
    });
    // Wait for the incremental backup that may be running, because its verdict concerns the previous chain.
    await this.#incrementals.run(() => Promise.resolve());
    this.#needsFull = false;
    const { schedule } = await this.#store.change((state) =>
      withFullBackup(state, manifest, this.#nowMs()),
    );
    if (schedule === undefined) return manifest;
    const nowMs = retentionNowMs(this.#deps.env.clock);
    await repository
      .prune({
        source: manifest.source,
        keepFromMs: nowMs - schedule.keep_ms,
        nowMs,
        log: deps.log,
      })
      .catch(async (error: unknown) => {
        const fullFailure = this.#deps.jobs.report('expired backups could not be removed', error);
        await this.#store.change((state) => ({ ...state, fullFailure }));
      });
    return manifest;
  }

  async #restore({
    job: { request },
    checkpoint,
    signal,
    save,
    report,
  }: JobAttempt<RestoreRequest, RestoreCheckpoint>): Promise<JobOutcome> {
    if (checkpoint === undefined) await this.flush(signal);
    const plan = await this.repository(signal).plan(
      checkpoint === undefined
        ? {
            ...(await this.#sourceChoiceFor(request)),
            toMs: request.to_ms,
            nowMs: this.#nowMs(),
            signal,
          }
        : { named: checkpoint.source, toMs: checkpoint.timeMs, signal },
    );
    if (checkpoint === undefined && request.source === undefined) await this.#mustNotBeAhead(plan);
    const chosen = { timeMs: plan.timeMs, source: plan.source };
    if (checkpoint === undefined) await save(chosen);
    // The target may lack the latest erasures, and lists them only for this source and its predecessors.
    const own = await readErasures(this.#deps.database);
    const source = await this.source();
    const origin = plan.source === source ? undefined : source;
    const shared =
      origin === undefined
        ? own
        : await (await this.#erasureList(signal)).sharedWith(plan.source, own);
    // This cluster is running, so no other one has taken over from it.
    const planned = plan.erasures.filter(
      (each) => origin !== undefined || each.origin === undefined,
    );
    const listed = new Set(planned.map(({ id }) => id));
    const unlisted = shared
      .filter(({ id }) => !listed.has(id))
      .map((erasure) => ({ ...forTarget(erasure), origin }));
    const online: OnlineRestore = {
      savedIds: checkpoint?.savedIds,
      saveIds: async (savedIds) => {
        if ((await readErasures(this.#deps.database)).length > own.length)
          throw themisError('WRITE_CONFLICT', {
            message: 'a person was erased during the restore',
          });
        await save({ ...chosen, savedIds });
      },
      restoreUsers: (records) =>
        this.#deps.users.change(async (change) => {
          if (change.users().some(({ leavesOpen }) => !leavesOpen)) return false;
          for (const record of records) await change.put(record as unknown as AuthRecord);
          return true;
        }),
    };
    const { count, warnings } = await restore(this.#deps.database, plan.parts, {
      upTo: plan.upTo,
      erasures: [...planned, ...unlisted],
      predecessor: origin === undefined ? undefined : plan.source,
      request: { ...request, to_ms: plan.timeMs },
      online,
      signal,
      onProgress: (done) => report({ phase: 'copying', done, total: plan.count }),
    });
    const skipped = own.filter(
      (each) => !shared.includes(each) && (request.namespace ?? each.namespace) === each.namespace,
    );
    const notes =
      skipped.length === 0
        ? []
        : [
            `${skipped.length} erasures of this cluster were not applied, because their rows had not come from that source; repeat them if it has the same people`,
          ];
    return { result: { count, time_ms: plan.timeMs }, warnings: [...notes, ...warnings] };
  }

  /** A backup of this source that the cluster has not taken comes from a copy of its disks, and shows another history. */
  async #mustNotBeAhead({ source, timeMs, isDownloaded }: RestorePlan): Promise<void> {
    // A running backup may have written its manifest, but not yet its state.
    const state = await this.#incrementals.run(() => this.#store.change((same) => same));
    if (source !== state.source || isDownloaded || timeMs <= (state.lastMs ?? 0)) return;
    throw themisError('INVALID_FIELD', {
      message: `the backups reach ${new Date(timeMs).toISOString()}, which is later than this cluster's last one, so a copy of its disks may have written them; to restore them anyway, give --source ${source.slice(0, 8)}`,
    });
  }

  async #sourceChoiceFor({ source: named, namespace }: RestoreRequest): Promise<SourceChoice> {
    // A whole backup goes into an empty cluster, whose own backups are no more likely to be meant than others.
    if (namespace === undefined) return { named };
    return { named, own: await this.source(), needsOwn: !this.#isEmpty };
  }

  /** An empty cluster has no history of its own, and may take over the only one in its target. */
  get #isEmpty(): boolean {
    return usedNamespace(this.#deps.database.store.catalog()) === undefined;
  }

  #nowMs(): number {
    return Math.floor(this.#deps.env.clock.nowMs());
  }
}

function succeeded(
  { source: previous, formerSources = [] }: BackupState,
  source: string,
): Pick<BackupState, 'source' | 'formerSources'> {
  return { source, formerSources: [...formerSources, previous] };
}
