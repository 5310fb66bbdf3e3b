import { isThemisError, type ThemisError } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';

/**
 * Converts a RocksDB error to a ThemisError. The binding drops the class of the `Status` and reports EIO
 * for nearly everything, so errors are classified by their message.
 */
export function fromNative(error: unknown, doing: string): ThemisError {
  if (isThemisError(error)) return error;
  const reason = reasonOf(error);
  return themisError(codeOf(reason), {
    message: `RocksDB failed while ${doing}: ${reason.message}`,
    cause: error,
  });
}

function codeOf({ message, code }: Reason): ErrorCode {
  if (code === 'ENOSPC' || /no space left|quota exceeded|space limit/i.test(message)) {
    return 'DISK_FULL';
  }
  if (/lock file|lock hold by current process/i.test(message)) return 'DATA_LOCKED';
  // Opening creates any file that may legitimately be absent, so a missing file means data loss.
  if (code === 'ENOENT' || damage.test(message)) return 'DATA_CORRUPT';
  if (/session is closed|batch is destroyed/i.test(message)) return 'STORE_FAILED';
  return 'DISK_IO';
}

const damage =
  /corrupt|(checksum|size) mismatch|bad (block|table|entry|magic)|too short|truncated|CURRENT file/i;

interface Reason {
  readonly message: string;
  readonly code?: string | undefined;
}

/** Extracts the underlying reason. The binding's "Batch was not applied" error carries it in `cause`. */
function reasonOf(error: unknown): Reason {
  if (!(error instanceof Error)) return { message: String(error) };
  return error.cause === undefined ? error : reasonOf(error.cause);
}

/** Calls the binding, and converts its errors. */
export async function native<T>(doing: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw fromNative(error, doing);
  }
}
