import type { TextPosition } from '@themisdb/base';

/** RFC 9457 problem document: the body of every response with status 400 or above. */
export interface Problem {
  /** `urn:themis:error:CODE`. */
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly error: ErrorBody;
  readonly retryable: boolean;
  readonly retry_after_ms?: number;
  readonly request_id: string;
  /** Path of the reference page that explains the code. */
  readonly doc: string;
}

export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly position?: TextPosition;
  readonly details?: Readonly<Record<string, unknown>>;
}
