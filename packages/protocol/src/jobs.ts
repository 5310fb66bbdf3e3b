// Long work that survives the failure of its node. Times are in milliseconds since 1970.

export interface JobFailure {
  readonly code: string;
  readonly message: string;
  readonly time_ms: number;
}

export interface JobProgress {
  readonly phase: string;
  readonly done: number;
  /** An estimate. */
  readonly total?: number | undefined;
  /** Why the job has to wait. Observers can read it, so it must not quote data. */
  readonly problem?: string;
}

/** A job as the registry records it. */
export interface JobRecord<Request = unknown, Result = unknown> {
  /** Counts the jobs of the registry. */
  readonly id: number;
  readonly type: string;
  readonly request: Request;
  readonly state: 'running' | 'done' | 'failed' | 'cancelled';
  readonly is_scheduled: boolean;
  readonly created_ms: number;
  readonly ended_ms?: number | undefined;
  /** How often the job was started. It is 0 while the job waits for an earlier one. */
  readonly attempts: number;
  readonly progress?: JobProgress | undefined;
  readonly result?: Result | undefined;
  readonly warnings?: readonly string[] | undefined;
  /** The error of the last attempt. */
  readonly error?: JobFailure | undefined;
}

/** An entry of `GET /api/admin/jobs`, which also lists the jobs that move ranges. */
export interface JobSummary {
  /** The type and the number, such as `backup-7`. */
  readonly name: string;
  readonly type: string;
  readonly description: string;
  readonly state: JobRecord['state'] | 'paused' | 'stuck';
  readonly is_automatic: boolean;
  readonly is_cancellable: boolean;
  /** In ISO 8601. */
  readonly created: string;
  readonly ended?: string | undefined;
  /** `done` is a fraction from 0 to 1. */
  readonly progress?: { readonly done: number } | undefined;
  readonly problem?: string | undefined;
}
